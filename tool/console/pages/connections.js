/* connections.js: the list of connections, and what the Now page knows and says about each.
 *
 * A connection's id is also its THREAD_ID in performance_schema, and is unique in the cluster.
 */
import { statementLine } from './code.js';
import { h } from './dom.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { chosenOrder, chosenRowCount, grid, gridFooter, numberColumn } from './grid.js';
import { killButton } from './kill.js';
import { contains, sql } from './sql.js';
import { feedCard } from './states.js';
import { badge, emptyState, muted, searchBox, stacked } from './widgets.js';

export const NOW_EVERY_MS = 2000;
const OLD_TRANSACTION_S = 60;

const IS_ACTIVE = sql`p.command NOT IN ('Sleep', 'Daemon')`;
const COLUMNS = sql`p.id AS id, p.user AS user, p.host AS host, p.db AS db, p.time AS time_s,
    p.command AS command, p.state AS state, LEFT(p.info, 1000) AS text,
    COUNT(*) OVER () AS all_count, SUM(${IS_ACTIVE}) OVER () AS all_active`;
const ORDERS = {
    transaction: sql`transaction_s DESC, ${IS_ACTIVE} DESC, p.time DESC`,
    time: sql`${IS_ACTIVE} DESC, p.time DESC`,
    locks: sql`rows_locked DESC, p.time DESC`,
};

/* Returns a statement that lists connections with their transactions and last statements. */
export function connectionsQuery(condition) {
    return sql`SELECT ${COLUMNS}, LEFT(s.sql_text, 1000) AS last_text,
        TIMESTAMPDIFF(SECOND, t.trx_started, NOW()) AS transaction_s,
        t.trx_rows_locked AS rows_locked, t.trx_rows_modified AS rows_changed,
        COUNT(t.trx_id) OVER () AS all_transactions,
        MAX(TIMESTAMPDIFF(SECOND, t.trx_started, NOW())) OVER () AS oldest_s
        FROM information_schema.processlist p
        LEFT JOIN information_schema.innodb_trx t ON t.trx_mysql_thread_id = p.id
        LEFT JOIN performance_schema.events_statements_current s
        ON s.thread_id = p.id AND s.nesting_event_id IS NULL
        WHERE ${condition}`;
}

/* An account without privileges still sees its own connections. */
export function connectionsFeed(search) {
    const words = sql`CONCAT_WS(' ', p.id, p.user, p.host, p.db, p.state, p.info)`;
    const isListed = sql`p.id <> CONNECTION_ID() AND ${contains(words, search)}`;
    const feed = query('connections', sql`${connectionsQuery(isListed)}
        ORDER BY ${ORDERS[chosenOrder(ORDERS)]}, p.id LIMIT ${chosenRowCount()}`, NOW_EVERY_MS);
    if (!feed.error?.isDenied) return feed;
    const own = query('own connections', sql`SELECT ${COLUMNS} FROM information_schema.processlist p
        WHERE ${isListed} ORDER BY ${ORDERS.time}, p.id LIMIT ${chosenRowCount()}`, NOW_EVERY_MS);
    return { ...own, isRestricted: true };
}

export const clientOf = ({ user, host }) => (host ? `${user}@${host.replace(/:\d+$/, '')}` : user);

export function stateBadge({ command, state, transaction_s: transactionS }) {
    if (command === 'Sleep' && transactionS == null) return badge('neutral', 'idle');
    if (command === 'Sleep') return badge('warning', 'idle in transaction');
    if (command === 'Daemon') return badge('neutral', 'daemon');
    return badge(/^Waiting/.test(state) ? 'bad' : 'good', state || command);
}

/* Shows the running statement, or else the last one, which often explains an idle transaction. */
export function statementOf({ text, last_text: last }) {
    return text ? statementLine(text) : last && h('div.last', muted('last'), statementLine(last));
}

export function killConnectionButton(connection) {
    const { id, user, text, last_text: last, rows_changed: changed } = connection;
    const loss = changed > 0 ? `, which has changed ${format.plural(changed, 'row')},` : '';
    return killButton('Kill', {
        statement: sql`KILL ${id}`.text,
        title: `Kill connection ${id}${user ? ` of ${clientOf(connection)}` : ''}?`,
        consequence: 'Its client is disconnected. ' +
            `An open transaction${loss} is rolled back and frees its locks.`,
        subject: text ?? last,
        action: `Kill connection ${id}`,
    });
}

function transactionOf({ transaction_s: age }) {
    if (age == null) return muted(format.UNKNOWN);
    return age >= OLD_TRANSACTION_S ? badge('warning', format.age(age)) : format.age(age);
}

function locksOf({ rows_locked: locked, rows_changed: changed }) {
    if (locked == null) return muted(format.UNKNOWN);
    return stacked(format.count(locked), changed > 0 && `${format.count(changed)} changed`);
}

const nameOf = (row) => stacked(h('strong', row.id), [clientOf(row), row.db && ` · ${row.db}`]);
const actionOf = (row) => row.command !== 'Daemon' && killConnectionButton(row);

const LIST_COLUMNS = [
    { title: 'Connection', cell: nameOf },
    { title: 'State', cell: stateBadge },
    { title: 'Statement', kind: 'wide', cell: statementOf },
    numberColumn('For', (row) => format.age(row.time_s), 'time', 'Time in this state'),
    numberColumn('Transaction', transactionOf, 'transaction', 'Age of the open transaction'),
    numberColumn('Locked rows', locksOf, 'locks'),
    { title: 'End', kind: 'action', cell: actionOf },
];

export function connectionsCard(feed, search) {
    const controls = searchBox('Search connections');
    const order = chosenOrder(ORDERS);
    const note = feed.isRestricted && 'only those that you may see';
    return feedCard({ title: 'Connections', note, controls }, feed, (rows) => {
        if (rows.length === 0 && search) return emptyState('neutral', 'No connection matches');
        if (rows.length === 0) return emptyState('neutral', 'No other connection');
        return [
            grid({ columns: LIST_COLUMNS, rows, order, keyOf: (row) => row.id }),
            gridFooter(rows.length, rows[0].all_count),
        ];
    });
}
