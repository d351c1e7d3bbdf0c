/* range.js: the range of time that the pages show of the history, and the feeds for it.
 *
 * The address has either `range`, a time up to now, or `from` and `to` in seconds since 1970.
 */
import { h } from './dom.js';
import { resource } from './feeds.js';
import { currentRoute, pushParameters } from './route.js';

const HOUR_S = 3600;
const RANGES = { '1h': 1, '6h': 6, '24h': 24, '3d': 72, '14d': 336 }; /* in hours */
const EVERY_MS_MIN = 5000;
const EVERY_MS_MAX = 60000;

/* Returns the parameters of the address that name a range, for a link that keeps it. */
export function rangeParameters() {
    const { range, from, to } = currentRoute().parameters;
    if (Number(from) > 0 && Number(to) > Number(from)) return { from, to };
    return Object.hasOwn(RANGES, range) ? { range } : {};
}

export const hasRange = () => Object.keys(rangeParameters()).length > 0;

/* The browser's Back button returns to the previous range. */
export const setRange = (range) => pushParameters({ range, from: null, to: null });

export function setTimes(fromMs, toMs) {
    const [from, to] = [Math.floor(fromMs / 1000), Math.ceil(toMs / 1000)];
    if (to > from) pushParameters({ range: null, from, to });
}

/* Returns the feed of a query of history.sql, whose `data` have `rows` and the range's ends. */
export function historyFeed(name, body) {
    const { range = '1h', from, to } = rangeParameters();
    const times = from ? { from: Math.floor(from), to: Math.ceil(to) }
        : { last_s: RANGES[range] * HOUR_S };
    const spanMs = 1000 * (times.last_s ?? to - from);
    const everyMs = Math.min(Math.max(spanMs / 720, EVERY_MS_MIN), EVERY_MS_MAX);
    return resource(`history ${name}`, everyMs, 'history', { query: name, ...times, ...body });
}

/* The field shows the browser's time zone. Only its default is set, so that a refresh does not
 * disturb the reader's typing. */
function timeField(name, timeS) {
    const offsetMs = new Date(timeS * 1000).getTimezoneOffset() * 60000;
    const text = new Date(timeS * 1000 - offsetMs).toISOString();
    const draw = (field) => { field.defaultValue ||= text.slice(0, 'YYYY-MM-DDTHH:MM'.length); };
    return h('input', { type: 'datetime-local', name, 'aria-label': name, key: timeS, draw });
}

function timesForm({ from, to }) {
    const onsubmit = (event) => {
        event.preventDefault();
        const timeOf = (name) => new Date(event.target.elements[name].value).getTime();
        setTimes(timeOf('from'), timeOf('to'));
    };
    return h('form.row', { onsubmit }, timeField('from', from), timeField('to', to),
        h('button', 'Show'));
}

export function rangeChoice() {
    const chosen = rangeParameters();
    const { range = chosen.from ? null : '1h' } = chosen;
    const custom = () => setTimes(Date.now() - RANGES[range] * HOUR_S * 1000, Date.now());
    const button = (label, isChosen, onclick) =>
        h('button', { 'aria-pressed': isChosen, onclick }, label);
    return [
        range === null && timesForm(chosen),
        h('div.choice', { role: 'group', 'aria-label': 'range' },
            Object.keys(RANGES).map((name) => button(name, name === range, () => setRange(name))),
            button('Custom', range === null, range && custom)),
    ];
}
