/* widgets.js: the small parts of which all pages are made.
 *
 * A tone is good, warning, bad, accent or neutral. A colour never stands alone: it always comes
 * with a word or an icon.
 */
import { h } from './dom.js';
import { icon } from './icons.js';
import { currentRoute, link, setParameters } from './route.js';

const TYPING_PAUSE_MS = 250;

export const badge = (tone, text) => h('span.badge', { class: tone }, text);

export const muted = (...children) => h('span.muted', children);

/* Shows a value with a smaller line under it. */
export const stacked = (main, note) => [h('div', main), note && h('div.note', note)];

export const tableName = (schema, name) => h('span.name', muted(`${schema}.`), name);

export const tableLink = (schema, table) =>
    h('a', { href: link('table', { schema, table }) }, tableName(schema, table));

/* Names a locked row. Its key is null if the account may not read the table. */
export function lockedKey(lock) {
    const { table_schema: schema, table_name: table, index_name: index, lock_data: key } = lock;
    return [
        key === null ? muted('a row') : [muted('the key '), h('code.key', key)],
        table !== null && [muted(' of '), tableName(schema, table)],
        index !== null && index !== 'PRIMARY' && [muted(' in the index '), index],
    ];
}

/* Shows a label over a bar that is filled to `fraction`. */
export function bar(fraction, label, tone = 'accent') {
    const width = `${Math.min(Math.max(fraction ?? 0, 0), 1) * 100}%`;
    return h('div.bar', { class: tone }, label,
        h('div.track', { 'aria-hidden': true }, h('div', { style: { width } })));
}

/* Returns the tone for a resource of which `fraction` is used up. */
export function usageTone(fraction) {
    if (fraction >= 0.89) return 'bad';
    return fraction >= 0.75 ? 'warning' : 'accent';
}

export function heading(title, summary, ...controls) {
    return h('div.heading',
        h('div.grow', h('h1', { tabindex: -1 }, title), summary && h('p.muted', summary)),
        h('div.row', controls));
}

export const backLink = (href, text) => h('a.back', { href }, icon('back'), text);

export function card({ title, note, controls }, ...body) {
    return h('section.card', { key: title, 'aria-label': title },
        h('header', h('div.row.grow', h('h2', title), h('span.muted', note)), controls), body);
}

/* Shows a row of figures, each { label, value, note, tone }. */
export function figures(list) {
    return h('dl.figures', list.filter(Boolean).map(({ label, value, note, tone }) =>
        h('div', { key: label },
            h('dt', label), h('dd', { class: tone }, value), note && h('dd.note', note))));
}

export function emptyState(tone, title, ...advice) {
    return h('div.empty', { class: tone }, icon(tone), h('strong', title), h('div.muted', advice));
}

export function banner(tone, ...children) {
    return h('div.banner', { class: tone }, icon(tone), h('div.grow', children));
}

/* Lets the reader set a parameter of the address to one of `labels`, which has them by value. */
export function choice(parameter, labels, chosen) {
    return h('div.choice', { role: 'group', 'aria-label': parameter },
        Object.entries(labels).map(([value, label]) => h('button', {
            'aria-pressed': value === chosen,
            onclick: () => setParameters({ [parameter]: value }),
        }, label)));
}

let typing = null; /* The text of the search box, until the reader pauses. */

function onSearchInput({ target }) {
    clearTimeout(typing?.timer);
    const apply = () => {
        typing = null;
        if (target.isConnected) setParameters({ search: target.value });
    };
    typing = { text: target.value, timer: setTimeout(apply, TYPING_PAUSE_MS) };
}

/* Edits the parameter `search` of the address. */
export function searchBox(label) {
    return h('input.search', {
        type: 'search',
        placeholder: label,
        'aria-label': label,
        value: typing?.text ?? currentRoute().parameters.search ?? '',
        oninput: onSearchInput,
    });
}
