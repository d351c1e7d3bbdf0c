/* statement.js: the page of one digest, with its figures, a sample, its plan and its slow runs. */
import { readableDigest, statementBlock, statementLine } from './code.js';
import { h } from './dom.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { listOr, numberColumn } from './grid.js';
import { pastStatement } from './past_statements.js';
import { explainOf, isExplainable, planView } from './plan.js';
import { editInQueryBox } from './query.js';
import { hasRange, rangeParameters } from './range.js';
import { link } from './route.js';
import { shardAdviceCard } from './shard_advice.js';
import { identifier, sql } from './sql.js';
import { chosenPeriod, examinedPerRow, timeChoice } from './statements.js';
import { content, errorText, feedCard } from './states.js';
import { backLink, badge, card, emptyState, figures, heading, muted, stacked } from './widgets.js';

const EVERY_MS = 10000;
const PLAN_EVERY_MS = 60000;

function figuresOf(row) {
    const perCall = (total) => format.compact(format.ratio(total, row.calls));
    return figures([
        {
            label: 'Calls', value: format.count(row.calls),
            note: format.plural(row.errors, 'error'),
        },
        {
            label: 'Total time', value: format.picoseconds(row.total_time),
            note: row.lock_time > 0 ? `${format.picoseconds(row.lock_time)} in lock waits`
                : 'no lock waits',
        },
        {
            label: 'p99', value: format.picoseconds(row.p99_time),
            note: `p50 ${format.picoseconds(row.p50_time)}`,
        },
        {
            label: 'Examined / row', value: format.compact(examinedPerRow(row)),
            note: `${perCall(row.rows_examined)} examined by a call`,
        },
        {
            label: 'Shards asked', value: perCall(row.shards_asked),
            note: `${perCall(row.shard_requests)} requests by a call`,
        },
        {
            label: 'Full scans', value: format.count(row.full_scans),
            tone: row.full_scans > 0 ? 'warning' : null,
        },
    ]);
}

function sampleCard({ sample_text: text, schema_name: schema }) {
    const onclick = () => editInQueryBox(text, schema);
    const controls = h('button.small', { onclick }, 'Open in the query box');
    return text && card({ title: 'Sample', note: 'one real call', controls }, statementBlock(text));
}

/* The sample is another user's text. It is only ever explained, and never run (PLAN-1). */
function planBody({ digest, schema_name: schema, sample_text: text, ...row }) {
    if (!isExplainable(text ?? '')) return emptyState('neutral', 'This statement has no plan');
    if (!row.sample_is_complete) {
        return emptyState('neutral', 'The sample is not complete',
            'Paste the whole statement into the query box, and choose Explain.');
    }
    const database = schema === null ? '' : sql`FOR DATABASE ${identifier(schema)} `.text;
    const feed = query(`plan ${digest} ${schema}`, explainOf(database + text), PLAN_EVERY_MS);
    if (feed.data === null && feed.error?.status === 200) {
        return emptyState('neutral', 'The sample cannot be explained', errorText(feed.error));
    }
    return content(feed, ([row]) => planView(row.EXPLAIN));
}

function runCell({ text, user, host, waits }) {
    return stacked(statementLine(text), [`${user}@${host}`, waits && ` · waits: ${waits}`]);
}

const RUN_COLUMNS = [
    { title: 'Started', cell: (run) => muted(format.moment(run.started_ms)) },
    { title: 'Statement', kind: 'wide', cell: runCell },
    numberColumn('Time', (run) => h('strong', format.picoseconds(run.total_time))),
    numberColumn('Lock waits', (run) => format.picoseconds(run.lock_time)),
    numberColumn('Examined', (run) => format.count(run.rows_examined)),
    numberColumn('Sent', (run) => format.count(run.rows_sent)),
    numberColumn('Error', ({ error_number: code }) => (code ? badge('bad', code) : muted('none'))),
];

function slowRunsCard(name, isMeant) {
    const feed = query(`slow runs ${name}`, sql`SELECT UNIX_TIMESTAMP(started) * 1000 AS started_ms,
        user, host, total_time, lock_time, waits, rows_examined, rows_sent, error_number,
        LEFT(sql_text, 2000) AS text
        FROM tessera.slow_statements WHERE ${isMeant} ORDER BY started DESC LIMIT 20`, EVERY_MS);
    const none = emptyState('good', 'No slow runs',
        'A run is kept if it takes 100 ms, or long_query_time if that is less.');
    return feedCard({ title: 'Last slow runs' }, feed, listOr(none, RUN_COLUMNS));
}

function details([row]) {
    if (!row) return h('div.card', emptyState('neutral', 'It has not run in this period'));
    return h('div.column',
        h('div.card', statementBlock(readableDigest(row.digest_text))),
        figuresOf(row),
        sampleCard(row),
        card({ title: 'Plan', note: 'of the sample, as it would run now' }, planBody(row)));
}

function liveStatement(digest, schema, period) {
    const name = `${digest} ${schema}`;
    const isMeant = sql`digest = ${digest} AND schema_name <=> ${schema}`;
    const feed = query(`statement ${name}`, sql`SELECT * FROM tessera.statement_statistics
        WHERE period = ${period} AND ${isMeant}`, EVERY_MS);
    return [content(feed, details), shardAdviceCard(name, period, isMeant),
        slowRunsCard(name, isMeant)];
}

export function statementPage(parameters) {
    const { digest = '', schema } = parameters;
    const period = chosenPeriod(parameters);
    const summary = [schema && `Database ${schema} · `, 'Digest ', h('code', digest)];
    return [
        backLink(link('statements', { period, ...rangeParameters() }), 'Statements'),
        heading('Statement', summary, timeChoice(period)),
        hasRange() ? pastStatement(digest, schema) : liveStatement(digest, schema, period),
    ];
}
