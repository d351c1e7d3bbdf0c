/* blockers.js: the tree of connections that wait for each other's row locks and metadata locks.
 *
 * The waits form a graph, in which a connection may wait for several others, and which has a cycle
 * until a deadlock is broken. A breadth-first search turns it into trees.
 *
 *   (BLOCKERS-1) Each connection appears once. Every blocker that does not itself wait is a root,
 *       even if its victims appear under another root, because killing one may not be enough.
 */
import { command } from './code.js';
import {
    clientOf, connectionsQuery, killConnectionButton, NOW_EVERY_MS, stateBadge, statementOf,
} from './connections.js';
import { h } from './dom.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { sql } from './sql.js';
import { feedCard } from './states.js';
import { badge, emptyState, lockedKey, muted, tableName } from './widgets.js';

const WAITS_MAX = 5000;
const ROOTS_MAX = 10;
const CHILDREN_MAX = 5;
const DEPTH_MAX = 6;
const NODES_MAX = 100;

/* A transaction that has no connection, such as a prepared XA branch, gets its own id, negated. */
const ROW_WAITS = sql`SELECT waiting_pid AS waiter,
    IF(blocking_pid = 0, -CAST(blocking_trx_id AS DECIMAL(20)), blocking_pid) AS blocker, end_with,
    'ROW' AS kind, table_schema, table_name, index_name, LEFT(waiting_lock_data, 200) AS lock_data,
    0 AS is_indirect
    FROM tessera.lock_waits WHERE blocking_lock_status = 'GRANTED' LIMIT ${WAITS_MAX}`;

/* This pairs a request with every holder of its object. If their locks are compatible, the wait is
 * indirect: at most, the request queues after another one that waits for this holder. */
const COMPATIBLE = ['SHARED_READ', 'SHARED_WRITE', 'SHARED_UPGRADABLE', 'INTENTION_EXCLUSIVE'];
const METADATA_WAITS = sql`SELECT w.owner_thread_id, COALESCE(b.owner_thread_id, 0), NULL,
    w.object_type, w.object_schema, w.object_name, NULL, NULL,
    w.lock_type IN (${COMPATIBLE}) AND b.lock_type IN (${COMPATIBLE}) AS is_indirect
    FROM performance_schema.metadata_locks w JOIN performance_schema.metadata_locks b
    ON b.object_type = w.object_type AND b.object_schema <=> w.object_schema
    AND b.object_name <=> w.object_name AND NOT b.owner_thread_id <=> w.owner_thread_id
    WHERE w.lock_status = 'PENDING' AND b.lock_status = 'GRANTED'
    ORDER BY is_indirect LIMIT ${WAITS_MAX}`;

const WAITS = sql`(${ROW_WAITS})
    UNION ALL (${METADATA_WAITS})`;

export const waitsFeed = () => query('lock waits', WAITS, NOW_EVERY_MS);

const bySize = (a, b) => b.size - a.size || a.id - b.id;
const sizeOf = (nodes) => format.sum(nodes, (node) => node.size);

/* Returns the tree under a blocker, of the connections that are not yet `placed`. A node has the
 * `id` of its connection, the `wait` for its parent, its `children`, and the `size` of its tree. */
function treeOf(id, waitsByBlocker, placed) {
    const queue = [{ id, children: [], causedWaits: waitsByBlocker.get(id) }];
    placed.add(id);
    for (const node of queue) {
        for (const wait of waitsByBlocker.get(node.id) ?? []) {
            if (placed.has(wait.waiter)) continue;
            placed.add(wait.waiter);
            node.children.push({ id: wait.waiter, wait, children: [] });
            queue.push(node.children.at(-1));
        }
    }
    for (const node of queue.toReversed()) node.size = 1 + sizeOf(node.children.sort(bySize));
    return queue[0];
}

/* Leaves out the indirect waits of each connection whose direct blocker is known. */
function nearestWaits(waits) {
    const direct = new Set(waits.filter((wait) => !wait.is_indirect).map((wait) => wait.waiter));
    return waits.filter((wait) => !wait.is_indirect || !direct.has(wait.waiter));
}

/* Returns the roots, first those that hold up the most connections. */
function forestOf(waits) {
    const waitsByBlocker = Map.groupBy(waits, (wait) => wait.blocker);
    const waiters = new Set(waits.map((wait) => wait.waiter));
    const blockers = [...waitsByBlocker.keys()].sort((a, b) => a - b);
    const placed = new Set();
    const roots = [];
    /* After the true roots, only the members of cycles are left. */
    for (const id of [...blockers.filter((blocker) => !waiters.has(blocker)), ...blockers]) {
        if (!placed.has(id)) roots.push(treeOf(id, waitsByBlocker, placed));
    }
    return roots.sort(bySize);
}

/* Chooses the nodes that are drawn, level by level, and returns their ids. */
function shownIds(roots) {
    const ids = [];
    let level = roots.slice(0, ROOTS_MAX);
    for (let depth = 0; depth < DEPTH_MAX; depth++) {
        ids.push(...level.map((node) => node.id));
        level = level.flatMap((node) => node.children.slice(0, CHILDREN_MAX));
    }
    return ids.slice(0, NODES_MAX);
}

function objectView(wait) {
    const { kind, table_schema: schema, table_name: name } = wait;
    if (kind === 'ROW') return lockedKey(wait);
    if (kind === 'GLOBAL') return 'the global read lock';
    if (kind === 'USER LEVEL LOCK') return [muted('the named lock '), h('code.key', name)];
    return [muted('the metadata lock of '), name === null ? schema : tableName(schema, name)];
}

function waitView(wait, { time_s: time }) {
    const verb = time == null ? 'waits for ' : `has waited ${format.age(time)} for `;
    return h('span', muted(verb), objectView(wait));
}

function blocksBadge({ size, causedWaits }) {
    const victimCount = Math.max(size - 1, new Set(causedWaits.map((wait) => wait.waiter)).size);
    return badge('bad', `blocks ${format.plural(victimCount, 'connection')}`);
}

function activityView(connection) {
    const { transaction_s: age, rows_locked: locked } = connection;
    return connection.command && h('div.row', stateBadge(connection),
        muted(`for ${format.age(connection.time_s)}`, age != null &&
            ` · transaction open for ${format.age(age)} · ${format.plural(locked, 'locked row')}`));
}

function detachedView(node) {
    const { end_with: remedy } = node.causedWaits[0];
    return h('div.node.bad',
        h('div.grow',
            h('div.row', h('strong', 'A transaction without a connection'), blocksBadge(node))),
        remedy ? command(remedy) : muted('XA RECOVER lists the prepared transactions.'));
}

function nodeView(node, connection) {
    if (node.id <= 0) return detachedView(node);
    return h('div.node', { class: node.wait ? null : 'bad' },
        h('div.grow',
            h('div.row', h('strong', `Connection ${node.id}`), muted(clientOf(connection)),
                node.wait ? waitView(node.wait, connection) : blocksBadge(node)),
            !node.wait && activityView(connection),
            statementOf(connection)),
        killConnectionButton(connection));
}

function listView(nodes, connections) {
    const hiddenCount = sizeOf(nodes.filter((node) => !connections.has(node.id)));
    return [
        nodes.filter((node) => connections.has(node.id)).map((node) => h('li', { key: node.id },
            nodeView(node, connections.get(node.id)),
            node.children.length > 0 && h('ul', listView(node.children, connections)))),
        hiddenCount > 0 && h('li', h('div.node.muted', `and ${format.count(hiddenCount)} more`)),
    ];
}

function forestView(waits) {
    if (waits.length === 0) return emptyState('good', 'No statement waits for a lock');
    const roots = forestOf(nearestWaits(waits));
    const ids = shownIds(roots);
    const { data } = query('blockers', connectionsQuery(sql`p.id IN (${ids})`), NOW_EVERY_MS);
    const connectionOf = (id) => data?.find((row) => row.id === id) ?? { id };
    const connections = new Map(ids.map((id) => [id, connectionOf(id)]));
    return h('div.padded.scroll', h('ul.tree.blockers', listView(roots, connections)));
}

export function blockersCard(feed) {
    return feedCard({ title: 'Blockers', note: 'each above its victims' }, feed, forestView);
}
