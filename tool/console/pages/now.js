/* now.js: the Now page, with the connections, their blockers and the last deadlocks. */
import { blockersCard, waitsFeed } from './blockers.js';
import { connectionsCard, connectionsFeed } from './connections.js';
import { deadlocksCard } from './deadlocks.js';
import * as format from './format.js';
import { figures, heading } from './widgets.js';

function totals(connections, waits, search) {
    const [all = { all_count: 0, all_active: 0, all_transactions: 0 }] = connections;
    const isKnown = waits.data !== null && waits.warnings.length === 0;
    const waiterCount = isKnown ? new Set(waits.data.map((wait) => wait.waiter)).size : null;
    return figures([
        { label: search ? 'Matching' : 'Connections', value: format.count(all.all_count) },
        { label: 'Running a statement', value: format.count(all.all_active) },
        { label: 'Open transactions', value: format.count(all.all_transactions) },
        { label: 'Oldest transaction', value: format.age(all.oldest_s) },
        {
            label: 'Waiting for a lock', value: format.count(waiterCount),
            tone: waiterCount > 0 ? 'bad' : null,
        },
    ]);
}

export function nowPage({ search }) {
    const connections = connectionsFeed(search);
    const waits = waitsFeed();
    return [
        heading('Now', 'The connections of all SQL daemons, and the locks for which they wait.'),
        connections.data && !connections.isRestricted && totals(connections.data, waits, search),
        blockersCard(waits),
        connectionsCard(connections, search),
        deadlocksCard(),
    ];
}
