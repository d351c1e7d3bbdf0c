/* host_charts.js: the charts of the Health page, with one line for each host. */
import { lineChart, seriesColour, swatch } from './chart.js';
import { h } from './dom.js';
import { chartMarks, kindChoice } from './events.js';
import * as format from './format.js';
import { historyFeed, rangeChoice } from './range.js';
import { setParameters } from './route.js';
import { content } from './states.js';

const MIB = 1024 * 1024;
const SPAN_S_MIN = 60;

const cores = (percent) => format.compact(format.ratio(percent, 100));

/* Each has a title, a column of the query `samples`, its format, and the floor of its axis. */
const CHARTS = [
    ['Statements a second', 'statements', format.compact, 1],
    ['Latency, p99', 'p99_us', format.microseconds, 100],
    ['Errors a second', 'errors', format.compact, 1],
    ['Latency, p50', 'p50_us', format.microseconds, 100],
    ['Connections', 'connections', format.compact, 5],
    ['Busy cores', 'cpu_percent', cores, 100],
    ['Delay of short work, p99', 'short_delay_p99_us', format.microseconds, 100],
    ['Delay of long work, p99', 'long_delay_p99_us', format.microseconds, 100],
    ['Cache hit rate', 'cache_hit_rate', format.percent, 1],
    ['Row cache', 'memory_used', format.bytes, MIB],
    ['Disk', 'disk_used', format.bytes, MIB],
    ['Compaction backlog', 'compaction_backlog', format.bytes, MIB],
];

const pivots = new WeakMap(); /* Each move of the pointer draws the page again. */

/* Returns the times of an answer, and for each host the values of each column at those times. */
function pivotOf(data) {
    if (pivots.has(data)) return pivots.get(data);
    const seconds = [...new Set(data.rows.map(({ time }) => time))];
    const places = new Map(seconds.map((time, i) => [time, i]));
    const names = [...new Set(data.rows.map(({ host }) => host))]
        .sort(new Intl.Collator('en', { numeric: true }).compare);
    const hosts = new Map(names.map((name, i) => [name, {
        name: name || 'this host',
        colour: seriesColour(i),
        columns: CHARTS.map(() => Array(places.size).fill(null)),
    }]));
    for (const row of data.rows) {
        const { columns } = hosts.get(row.host);
        CHARTS.forEach(([, column], i) => { columns[i][places.get(row.time)] = row[column]; });
    }
    const times = seconds.map((time) => time * 1000);
    return pivots.set(data, { times, hosts: [...hosts.values()] }).get(data);
}

function hostChoice(hosts, chosen) {
    return hosts.length > 1 && h('div.keys', { role: 'group', 'aria-label': 'Hosts of the charts' },
        hosts.map(({ name, colour }) => h('button.small', {
            'aria-pressed': name === chosen,
            onclick: () => setParameters({ host: name === chosen ? null : name }),
        }, swatch(colour), name)));
}

/* Without a chosen range, the charts begin with the history, so that a new cluster fills them. */
function charts({ data, loadedMs }, { host, range, from: chosenFrom }) {
    const { times, hosts } = pivotOf(data);
    const chosen = hosts.filter(({ name }) => name === host);
    const shown = chosen.length > 0 ? chosen : hosts;
    const marks = chartMarks();
    const from = range || chosenFrom ? data.from
        : Math.max(data.from, Math.min(times[0] / 1000, data.to - SPAN_S_MIN));
    return h('div.column', h('div.row.apart', hostChoice(hosts, host), kindChoice()),
        h('div.charts', CHARTS.map(([title, , valueFormat, floor], i) => lineChart({
            title, floor, from, times, marks,
            to: data.to,
            format: valueFormat,
            series: shown.map((line) => ({ ...line, values: line.columns[i] })),
            version: [loadedMs, host, marks],
        }))));
}

export function hostCharts(parameters) {
    const feed = historyFeed('samples');
    return [
        h('div.heading', h('div.grow', h('h2', 'History'),
            h('p.muted', 'Drag over a chart to zoom in.')), h('div.row', rangeChoice())),
        content(feed, () => charts(feed, parameters)),
    ];
}
