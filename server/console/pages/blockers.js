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
const WAITS = sql`(SELECT waiting_pid AS waiter,
    IF(blocking_pid = 0, -blocking_trx_id, blocking_pid) AS blocker, end_with, 0 AS is_metadata,
    table_schema, table_name, index_name, LEFT(waiting_lock_data, 200) AS lock_data
    FROM tessera.lock_waits WHERE blocking_lock_status = 'GRANTED' LIMIT ${WAITS_MAX})
    UNION ALL
    (SELECT waiting_pid, blocking_pid, NULL, 1, object_schema, object_name, NULL, NULL
    FROM sys.schema_table_lock_waits WHERE waiting_pid <> blocking_pid LIMIT ${WAITS_MAX})`;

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

function waitView(wait, { time_s: time }) {
    const { table_schema: schema, table_name: table } = wait;
    const object = table === null ? schema ?? 'the whole cluster' : tableName(schema, table);
    return h('span', muted(time == null ? 'waits for ' : `has waited ${format.age(time)} for `),
        wait.is_metadata ? [muted('the metadata lock of '), object] : lockedKey(wait));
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
        remedy ? command(remedy) : muted('The cluster is ending it.'));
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
    const roots = forestOf(waits);
    const ids = shownIds(roots);
    const { data } = query('blockers', connectionsQuery(sql`p.id IN (${ids})`), NOW_EVERY_MS);
    const connectionOf = (id) => data?.find((row) => row.id === id) ?? { id };
    const connections = new Map(ids.map((id) => [id, connectionOf(id)]));
    return h('div.padded.scroll', h('ul.tree.blockers', listView(roots, connections)));
}

export function blockersCard(feed) {
    return feedCard({ title: 'Blockers', note: 'each above its victims' }, feed, forestView);
}
