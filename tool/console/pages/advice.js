/* advice.js: the cards of the Tables page about unused indexes, counters and hot keys. */
import { h } from './dom.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { gridFooter, listOr, numberColumn } from './grid.js';
import { editInQueryBox } from './query.js';
import { identifier, sql, tableContains } from './sql.js';
import { feedCard } from './states.js';
import { bar, emptyState, stacked, tableLink, usageTone } from './widgets.js';

const ROWS_MAX = 10;
const EVERY_MS = 30000;

/* An invisible index can be made visible again at once, so that is the step to suggest. */
function hideButton({ object_schema: schema, object_name: table, index_name: index }) {
    const statement = sql`ALTER TABLE ${identifier(schema, table)}
        ALTER INDEX ${identifier(index)} INVISIBLE`;
    const onclick = () => editInQueryBox(statement.text);
    return h('button.small', { onclick, title: 'Open the statement in the query box' }, 'Hide…');
}

const INDEX_COLUMNS = [
    {
        title: 'Index', kind: 'wide',
        cell: (row) => stacked(tableLink(row.object_schema, row.object_name), row.index_name),
    },
    numberColumn('Try without it', hideButton),
];

export function unusedIndexesCard(search) {
    const feed = query('unused indexes', sql`SELECT object_schema, object_name, index_name,
        COUNT(*) OVER () AS all_count FROM sys.schema_unused_indexes
        WHERE ${tableContains(sql`object_schema`, sql`object_name`, search)}
        ORDER BY object_schema, object_name, index_name LIMIT ${ROWS_MAX}`, EVERY_MS);
    const none = emptyState('good', 'Every index has been used');
    return feedCard({ title: 'Unused indexes', note: 'since the daemons started' }, feed, (rows) =>
        [listOr(none, INDEX_COLUMNS)(rows), gridFooter(rows.length, rows[0]?.all_count)]);
}

const COUNTER_COLUMNS = [
    {
        title: 'Column', kind: 'wide',
        cell: (row) => stacked(tableLink(row.table_schema, row.table_name),
            `${row.column_name} ${row.column_type}`),
    },
    numberColumn('Values left', (row) => format.count(Math.max(0, row.last - row.next + 1))),
    numberColumn('Used', ({ used }) => bar(used, format.percent(used), usageTone(used))),
];

export function countersCard(search) {
    const feed = query('counters', sql`SELECT table_schema, table_name, column_name, column_type,
        auto_increment AS next, max_value AS last, auto_increment_ratio AS used
        FROM sys.schema_auto_increment_columns WHERE auto_increment_ratio >= 0.5
        AND ${tableContains(sql`table_schema`, sql`table_name`, search)}
        ORDER BY auto_increment_ratio DESC LIMIT ${ROWS_MAX}`, EVERY_MS);
    return feedCard({ title: 'Counters near their end', note: 'AUTO_INCREMENT' }, feed,
        listOr(emptyState('good', 'No counter has used half of its range'), COUNTER_COLUMNS));
}

const perSecond = (count, row) => format.compact(format.ratio(count, row.window_seconds));
const HOT_KEY_COLUMNS = [
    { title: 'Table', cell: (row) => tableLink(row.table_schema, row.table_name) },
    { title: 'Index', cell: (row) => row.index_name },
    { title: 'Key', kind: 'wide', cell: (row) => h('code', row.key_text ?? format.UNKNOWN) },
    numberColumn('Shard', (row) => row.shard),
    numberColumn('Reads/s', (row) => perSecond(row.read_count, row)),
    numberColumn('Writes/s', (row) => perSecond(row.write_count, row)),
    numberColumn('Lock waits/s', (row) => perSecond(row.lock_wait_count, row)),
];

export function hotKeysCard(search) {
    const feed = query('hot keys', sql`SELECT table_schema, table_name, index_name, shard,
        LEFT(key_value, 200) AS key_text, read_count, write_count, lock_wait_count, window_seconds
        FROM tessera.hot_keys WHERE read_count + write_count + lock_wait_count >= window_seconds
        AND ${tableContains(sql`table_schema`, sql`table_name`, search)}
        ORDER BY read_count + write_count DESC LIMIT ${ROWS_MAX}`, EVERY_MS);
    return feedCard({ title: 'Hot keys', note: 'estimated for the last minute or two' }, feed,
        listOr(emptyState('good', 'No key stands out'), HOT_KEY_COLUMNS));
}
