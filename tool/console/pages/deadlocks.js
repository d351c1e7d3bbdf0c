/* deadlocks.js: the last deadlocks, each with all of its sides. */
import { statementLine } from './code.js';
import { clientOf, NOW_EVERY_MS } from './connections.js';
import { h } from './dom.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { sql } from './sql.js';
import { feedCard } from './states.js';
import { badge, emptyState, lockedKey, muted } from './widgets.js';

const DEADLOCKS_MAX = 5;
const DEADLOCKS = sql`SELECT CAST(deadlock_id AS CHAR) AS id,
    UNIX_TIMESTAMP(occurred) * 1000 AS time_ms, is_victim, connection_id, user, host,
    LEFT(query, 1000) AS text, table_schema, table_name, index_name,
    LEFT(lock_data, 200) AS lock_data
    FROM tessera.deadlocks ORDER BY occurred DESC, deadlock_id DESC, side LIMIT 100`;

function sideView(side) {
    const name = side.connection_id ? `Connection ${side.connection_id}` : 'A transaction';
    return h('div.node', h('div.grow',
        h('div.row', h('strong', name), muted(clientOf(side)),
            side.is_victim ? badge('bad', 'rolled back') : badge('neutral', 'went on')),
        h('div', muted('waited for '), lockedKey(side)),
        statementLine(side.text)));
}

function deadlockView([id, sides]) {
    return h('div.deadlock', { key: id },
        h('p.note', format.moment(sides[0].time_ms)), h('div.sides', sides.map(sideView)));
}

function deadlocksView(rows) {
    if (rows.length === 0) return emptyState('good', 'No deadlock is on record');
    const deadlocks = [...Map.groupBy(rows, (side) => side.id)].slice(0, DEADLOCKS_MAX);
    return h('div.padded.column', deadlocks.map(deadlockView));
}

export function deadlocksCard() {
    const feed = query('deadlocks', DEADLOCKS, NOW_EVERY_MS);
    return feedCard({ title: 'Last deadlocks' }, feed, deadlocksView);
}
