/* nodes.js: the cards of the Health page that list daemons, hosts and shards. */
import { h } from './dom.js';
import * as format from './format.js';
import { grid, numberColumn } from './grid.js';
import { feedCard } from './states.js';
import { badge, bar, emptyState, muted, stacked, usageTone } from './widgets.js';

const ROLE_NAMES = { sql: 'SQL', meta: 'Controller' };
const STATE_TONES = {
    serving: 'good', up: 'good', spare: 'neutral', down: 'bad', exited: 'bad', unreachable: 'bad',
    empty: 'bad', silent: 'bad', 'cut-off': 'bad',
};

const stateBadge = ({ state }) => badge(STATE_TONES[state] ?? 'warning', state);

function usageBar(fraction, label) {
    return fraction == null ? muted(format.UNKNOWN) : bar(fraction, label, usageTone(fraction));
}

function roleOf({ role, shards, primary_of: primaries, note }) {
    const shardCount = format.plural(shards.length, 'shard');
    const duty = shards.length > 0 && `primary of ${primaries.length} of ${shardCount}`;
    return stacked(ROLE_NAMES[role] ?? format.capitalized(role), note || duty);
}

/* A full cache is normal, so its bar never takes the tone of a warning. */
function rowCacheOf({ memory_used: used, row_cache: cache }) {
    if (cache == null) return muted(format.UNKNOWN);
    const label = [format.bytes(used), muted(` of ${format.bytes(cache.limit_bytes)}`)];
    const hitRate = format.ratio(cache.hits, cache.hits + cache.misses);
    return stacked(bar(format.ratio(used, cache.limit_bytes), label),
        cache.is_warming ? 'warming up' : hitRate != null && `${format.percent(hitRate)} hits`);
}

function diskOf({ disk_used_bytes: used, disk_free_bytes: free, compaction_backlog_bytes: due }) {
    if (free == null) return muted(format.UNKNOWN);
    return [...stacked(`${format.bytes(free)} free`, used != null && `${format.bytes(used)} used`),
        due > 0 && h('div.note', `${format.bytes(due)} to compact`)];
}

const cpuOf = ({ cpu_percent: busy }) =>
    usageBar(format.ratio(busy, 100), format.percent(busy / 100));

export function nodesCard(feed) {
    const hasHosts = feed.data.hosts.length > 1;
    return feedCard({ title: 'Daemons' }, feed, ({ nodes }) => grid({
        rows: nodes,
        keyOf: (node) => node.name,
        columns: [
            { title: 'Daemon', cell: (node) => h('strong', { title: node.address }, node.name) },
            hasHosts && { title: 'Host', cell: (node) => node.host },
            { title: 'State', cell: stateBadge },
            { title: 'Role', kind: 'wide', cell: roleOf },
            numberColumn('CPU', cpuOf),
            numberColumn('Row cache', rowCacheOf),
            numberColumn('Resident', (node) => format.bytes(node.resident_bytes)),
            numberColumn('Disk', diskOf),
            numberColumn('Lag', (node) => format.count(node.lag), undefined,
                'Log records that the daemon’s replicas lack'),
            numberColumn('Uptime', (node) => format.age(node.uptime_seconds)),
            { title: 'Version', cell: (node) => node.version || format.UNKNOWN },
        ],
    }));
}

const hostNameOf = (host) => [h('strong', host.name), host.witness && muted(' witness')];

export function hostsCard(feed) {
    const { hosts, nodes } = feed.data;
    const nodesOf = (host) => nodes.filter((node) => node.host === host.name);
    const namesOf = (host) => nodesOf(host).map(({ name }) => name).join(', ');
    const residentOf = (host) => format.sumIfKnown(nodesOf(host), (node) => node.resident_bytes);
    return hosts.length > 0 && feedCard({ title: 'Hosts' }, feed, () => grid({
        rows: hosts,
        keyOf: (host) => host.name,
        columns: [
            { title: 'Host', cell: hostNameOf },
            { title: 'State', cell: stateBadge },
            { title: 'Daemons', kind: 'wide', cell: namesOf },
            { title: 'Zone', cell: (host) => host.zone || format.UNKNOWN },
            { title: 'Address', cell: (host) => host.address ?? format.UNKNOWN },
            numberColumn('Resident', (host) => format.bytes(residentOf(host))),
        ],
    }));
}

function shardTile({ shard, primary, in_sync: inSync, copies, is_lost: isLost }, wanted) {
    const tone = copies >= wanted ? 'good' : (isLost ? 'bad' : 'warning');
    return h('li', { key: shard, class: tone, title: `In sync: ${inSync.join(', ')}` },
        h('strong', `Shard ${shard}`),
        h('span', copies === 0 ? (isLost ? 'unavailable' : 'unknown')
            : `${copies} of ${format.plural(wanted, 'replica')}`),
        h('span.note', primary ? `primary ${primary}` : 'no primary'));
}

export function shardsCard(feed) {
    return feedCard({ title: 'Shards' }, feed, ({ shards, replicas }) => {
        if (shards.length === 0) return emptyState('bad', 'No daemon says where the shards are');
        const worstFirst = [...shards].sort((a, b) => a.copies - b.copies);
        return h('ul.shards', worstFirst.map((shard) => shardTile(shard, replicas)));
    });
}
