/* work.js: the Work page, which shows the long operations that are running. */
import { command } from './code.js';
import { h } from './dom.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { listOr, numberColumn } from './grid.js';
import { isKill, killButton } from './kill.js';
import { link } from './route.js';
import { sql } from './sql.js';
import { feedCard } from './states.js';
import { bar, emptyState, heading, muted, stacked } from './widgets.js';

const EVERY_MS = 2000;
const OPERATIONS = sql`SELECT * FROM tessera.operations ORDER BY elapsed_seconds DESC LIMIT 200`;

function amount(value, unit) {
    if (value === null) return format.UNKNOWN;
    return unit === 'bytes' ? format.bytes(value) : `${format.compact(value)} ${unit}`;
}

function progressOf({ done, total, unit, percent }) {
    if (percent === null) return done === null ? muted('not measured') : amount(done, unit);
    const doneText = unit === 'bytes' ? format.bytes(done) : format.compact(done);
    return h('div.progress', bar(percent / 100, [h('strong', format.percent(percent / 100)),
        total !== null && muted(` · ${doneText} of ${amount(total, unit)}`)]));
}

function cancelOf({ kind, target, cancel_with: cancel }) {
    if (cancel === null) return muted('cannot be cancelled');
    if (!isKill(cancel)) return command(cancel);
    return killButton('Cancel', {
        statement: cancel,
        title: `Cancel the ${kind}?`,
        consequence: `The ${kind} of ${target} stops, and its client gets an error.`,
        subject: cancel,
        action: `Cancel the ${kind}`,
    });
}

function operationOf({ kind, target, stage, node }) {
    return stacked([h('strong', format.capitalized(kind)), ' ', target],
        [stage, node && `on ${node}`].filter(Boolean).join(' · '));
}

const rateOf = ({ per_second: rate, unit }) => amount(rate, unit) + (rate === null ? '' : '/s');

const COLUMNS = [
    { title: 'Operation', kind: 'wide', cell: operationOf },
    { title: 'Progress', cell: progressOf },
    numberColumn('Rate', rateOf),
    numberColumn('Running for', (row) => format.age(row.elapsed_seconds)),
    numberColumn('Time left', (row) => format.age(row.seconds_left)),
    numberColumn('To cancel', cancelOf),
];

const operationsView = listOr(
    emptyState('good', 'No long operation is running',
        'Schema changes, replica copies, moves, backups, restores and imports appear here.'),
    COLUMNS, (row) => `${row.kind} ${row.target} ${row.node} ${row.connection_id}`);

export function workPage() {
    return [
        heading('Work', ['Long operations that run while the cluster serves. Past ones are ',
            h('a', { href: link('health', { range: '24h' }) }, 'among the events'), '.']),
        feedCard({ title: 'Running' }, query('operations', OPERATIONS, EVERY_MS), operationsView),
    ];
}
