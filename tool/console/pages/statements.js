/* statements.js: the Statements page, which lists the statements of all SQL daemons by digest.
 *
 * The server filters, sorts and cuts the list, so the page costs the browser the same however many
 * digests there are. If the address has a range, the statements come from the history instead.
 */
import { readableDigest, statementLine } from './code.js';
import { h } from './dom.js';
import { OWN_COMMENT, query } from './feeds.js';
import * as format from './format.js';
import { chosenOrder, chosenRowCount, grid, gridFooter, numberColumn } from './grid.js';
import { pastStatements } from './past_statements.js';
import { hasRange, rangeChoice, setRange } from './range.js';
import { link, setParameters } from './route.js';
import { manyShardsCard } from './shard_advice.js';
import { contains, sql } from './sql.js';
import { feedCard } from './states.js';
import { badge, bar, choice, emptyState, figures, heading, muted, searchBox } from './widgets.js';

const EVERY_MS = 10000;
const PERIODS = { '5m': '5 minutes', '1h': '1 hour', all: 'All time' };
const ORDERS = {
    time: sql`total_time`,
    calls: sql`calls`,
    p99: sql`p99_time`,
    examined: sql`rows_examined / GREATEST(rows_sent + rows_affected, calls)`,
    shards: sql`shards_asked / calls`,
    locks: sql`lock_time`,
    errors: sql`errors`,
};
/* Any client can write the console's comment. A statement that uses stored rows, or that takes a
 * second on average, is therefore listed in spite of it. */
const IS_OWN = sql`COALESCE(sample_text, '') LIKE ${`${OWN_COMMENT}%`}
    AND shards_asked = 0 AND rows_affected = 0 AND avg_time < 1e12`;

export const chosenPeriod = ({ period }) => (Object.hasOwn(PERIODS, period) ? period : '5m');

/* Offers the periods of the monitoring tables, or the ranges of the history. */
export function timeChoice(period) {
    const button = (label, isPast) => h('button', {
        'aria-pressed': isPast === hasRange(),
        onclick: () => setRange(isPast ? '24h' : null),
    }, label);
    return [
        hasRange() ? rangeChoice() : choice('period', PERIODS, period),
        h('div.choice', { role: 'group', 'aria-label': 'source' },
            button('Live', false), button('History', true)),
    ];
}

/* A call that returns nothing counts as one row, so that a scan that finds nothing stands out. */
export const examinedPerRow = (row) =>
    format.ratio(row.rows_examined, Math.max(row.rows_sent + row.rows_affected, row.calls));

/* A name is matched without its quotes and spaces, as the list shows it. */
function listQuery(period, order, { search, own }) {
    const text = sql`REPLACE(REPLACE(CONCAT_WS('', schema_name, digest_text), '\`', ''), ' ', '')`;
    const isListed = own ? sql`TRUE` : sql`NOT (${IS_OWN})`;
    return sql`SELECT schema_name, digest, LEFT(digest_text, 1000) AS text, calls, total_time,
        p99_time, lock_time, rows_examined, rows_sent, rows_affected, shards_asked, full_scans,
        errors, COUNT(*) OVER () AS all_digests, SUM(calls) OVER () AS all_calls,
        SUM(total_time) OVER () AS all_time, SUM(lock_time) OVER () AS all_lock_time,
        SUM(errors) OVER () AS all_errors
        FROM tessera.statement_statistics
        WHERE period = ${period} AND ${isListed} AND ${contains(text, search?.replace(/[` ]/g, ''))}
        ORDER BY ${ORDERS[order]} DESC, digest LIMIT ${chosenRowCount()}`;
}

function statementCell({ schema_name: schema, digest, text, full_scans: scans }, period) {
    if (digest === null) {
        return [h('strong', 'All other statements'),
            h('div.note', 'They had no room in the table of digests.')];
    }
    return [
        h('a', { href: link('statement', { digest, schema, period }) },
            statementLine(readableDigest(text))),
        h('div.row.note', schema, scans > 0 && badge('warning', 'full scan')),
    ];
}

function timeOf({ total_time: time, all_time: allTime }) {
    return bar(format.ratio(time, allTime), format.picoseconds(time));
}

const shardsOf = (row) => format.compact(format.ratio(row.shards_asked, row.calls));
const lockTimeOf = ({ lock_time: time }) => (time > 0 ? format.picoseconds(time) : muted('0'));
const errorsOf = ({ errors }) => (errors > 0 ? badge('bad', format.count(errors)) : muted('0'));

function columns(period) {
    return [
        { title: 'Statement', kind: 'wide', cell: (row) => statementCell(row, period) },
        numberColumn('Total time', timeOf, 'time'),
        numberColumn('Calls', (row) => format.count(row.calls), 'calls'),
        numberColumn('p99', (row) => format.picoseconds(row.p99_time), 'p99',
            '99 of 100 calls took at most this long'),
        numberColumn('Examined / row', (row) => format.compact(examinedPerRow(row)), 'examined',
            'Rows examined for each row that was sent or changed'),
        numberColumn('Shards', shardsOf, 'shards', 'Shards asked by an average call'),
        numberColumn('Lock waits', lockTimeOf, 'locks'),
        numberColumn('Errors', errorsOf, 'errors'),
    ];
}

function totals(row) {
    return figures([
        { label: 'Different statements', value: format.count(row.all_digests) },
        { label: 'Calls', value: format.count(row.all_calls) },
        { label: 'Total time', value: format.picoseconds(row.all_time) },
        { label: 'Lock waits', value: format.picoseconds(row.all_lock_time) },
        { label: 'Errors', value: format.count(row.all_errors) },
    ]);
}

function nothingFound({ search }) {
    if (search) return emptyState('neutral', 'No statement matches', 'Try a longer period.');
    return emptyState('neutral', 'No statement has run in this period',
        'A statement appears here a few seconds after it has ended.');
}

function ownSwitch({ own }) {
    return h('button.small', { onclick: () => setParameters({ own: own ? null : 1 }) },
        own ? 'Hide the console’s own' : 'Show the console’s own');
}

function liveStatements(period, parameters) {
    const order = chosenOrder(ORDERS);
    const feed = query('statements', listQuery(period, order, parameters), EVERY_MS);
    const keyOf = (row) => `${row.digest} ${row.schema_name}`;
    return [
        feed.data?.length > 0 && totals(feed.data[0]),
        feedCard({ title: 'By digest', note: 'all SQL daemons', controls: ownSwitch(parameters) },
            feed, (rows) => (rows.length === 0 ? nothingFound(parameters) : [
                grid({ columns: columns(period), rows, order, keyOf }),
                gridFooter(rows.length, rows[0].all_digests),
            ])),
        !parameters.search && manyShardsCard(period),
    ];
}

export function statementsPage(parameters) {
    const period = chosenPeriod(parameters);
    return [
        heading('Statements', 'Statements that differ only in their values count as one.',
            !hasRange() && searchBox('Search statements'), timeChoice(period)),
        hasRange() ? pastStatements(parameters) : liveStatements(period, parameters),
    ];
}
