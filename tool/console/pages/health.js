/* health.js: the Health page, and the cluster's verdict on all other pages.
 *
 * The page's data comes from the console's own survey of the daemons, so it works while storage,
 * the SQL daemons or etcd are down. Only the recent changes need SQL, and they are left out then.
 */
import { session } from './api.js';
import { changesCard } from './changes.js';
import { command } from './code.js';
import { h } from './dom.js';
import { eventsCard } from './events.js';
import { resource } from './feeds.js';
import * as format from './format.js';
import { grid } from './grid.js';
import { hostCharts } from './host_charts.js';
import { icon } from './icons.js';
import { hostsCard, nodesCard, shardsCard } from './nodes.js';
import { link } from './route.js';
import { content } from './states.js';
import { badge, banner, card, figures, muted } from './widgets.js';

const EVERY_MS = 2000;
const VERDICT_TONES = { healthy: 'good', degraded: 'warning', unavailable: 'bad' };

const subjectOf = (health) => (health === 'unknown' ? 'The cluster’s health' : 'The cluster');

export const healthFeed = () => resource('health', EVERY_MS);

/* A verdict that could not be refreshed must not look like good news. */
export function healthBadge({ data, error }) {
    const label = error ? badge('neutral', 'unknown')
        : data && badge(VERDICT_TONES[data.health] ?? 'neutral', data.health);
    return h('a', { href: link('health'), 'aria-live': 'polite' }, label);
}

export function healthBanner({ data, error }) {
    if (!data || error || data.health === 'healthy') return null;
    return banner(VERDICT_TONES[data.health] ?? 'neutral',
        h('strong', `${subjectOf(data.health)} is ${data.health}: `), `${data.reason}. `,
        h('a', { href: link('health') }, 'See Health'));
}

function verdict({ health, reason, next, tolerance }, isStale) {
    const tone = isStale ? 'neutral' : VERDICT_TONES[health] ?? 'neutral';
    const sentence = /^[a-z]+\d/.test(reason) ? reason : format.capitalized(reason);
    return h('section.verdict', { class: tone }, icon(tone),
        h('div.grow', h('h1', { tabindex: -1 }, sentence),
            h('p.muted', isStale
                ? `${subjectOf(health)} was ${health} when the console last answered.`
                : `${subjectOf(health)} is ${health}. ${tolerance?.summary ?? ''}`.trim())),
        health !== 'healthy' &&
            h('div.row', muted('Next:'), next.startsWith('tessera ') ? command(next) : next));
}

function backupFigure(backups) {
    const label = 'Last backup';
    if (!backups) return { label, value: format.UNKNOWN, note: 'no schedule on this host' };
    const { last_backup_age_seconds: age, every_seconds: every, warnings = [] } = backups;
    return {
        label,
        value: age == null ? 'none yet' : `${format.age(age)} ago`,
        note: `every ${format.age(every)}`,
        tone: warnings.length > 0 || age > 2 * every ? 'warning' : null,
    };
}

function historyFigure({ reach_seconds: reach, window_seconds: limit, points, bytes } = {}) {
    const label = 'Undo reaches back';
    if (limit === 0) return { label, value: 'off', note: 'tessera_history_seconds is 0' };
    if (points === 0) return { label, value: 'none', note: 'no restore point is kept' };
    return { label, value: format.age(reach), note: points && `takes ${format.bytes(bytes)}` };
}

function lagFigure(followers = []) {
    const lags = followers.map(({ lag_seconds: lag }) => lag);
    const isKnown = lags.length > 0 && lags.every((lag) => lag != null);
    return {
        label: 'Follower lag',
        value: format.age(isKnown ? Math.max(...lags) : null),
        note: lags.length > 0 ? format.plural(lags.length, 'channel') : 'follows no source',
        tone: lags.length > 0 && !isKnown ? 'warning' : null,
    };
}

function shareFigure(label, items, isGood, note) {
    const goodCount = items.filter(isGood).length;
    if (items.length === 0) return { label, value: format.UNKNOWN, note: 'no daemon answers' };
    const tone = goodCount < items.length ? 'bad' : null;
    return { label, value: `${goodCount} of ${items.length}`, note, tone };
}

function diskFigure(nodes) {
    const stores = nodes.filter((node) => node.disk_used_bytes != null);
    const isPartial = nodes.some((node) => node.role === 'storage' && !stores.includes(node));
    const free = format.bytes(Math.min(...stores.map((node) => node.disk_free_bytes)));
    return {
        label: isPartial ? 'On the disks that answer' : 'On disk',
        value: format.bytes(format.sumIfKnown(stores, (node) => node.disk_used_bytes)),
        note: stores.length > 0 ? `fullest disk has ${free} free` : 'no store answers',
    };
}

function summary({ health, nodes, shards, history, backups, followers }) {
    return figures([
        shareFigure('Daemons', nodes, ({ state }) => ['serving', 'spare'].includes(state),
            'serving'),
        shareFigure('Shards', shards, ({ copies }) => copies > 0,
            health === 'unknown' ? 'known to serve' : 'available'),
        diskFigure(nodes),
        historyFigure(history),
        backupFigure(backups),
        lagFigure(followers),
    ]);
}

function followersCard({ followers = [] }) {
    return followers.length > 0 && card({ title: 'Replication channels' }, grid({
        rows: followers,
        columns: [
            { title: 'Channel', cell: ({ channel }) => (channel === '' ? 'default' : channel) },
            { title: 'Daemon', cell: (follower) => follower.node },
            { title: 'State', kind: 'wide', cell: (follower) => follower.state },
            { title: 'Lag', kind: 'number', cell: (follower) => format.age(follower.lag_seconds) },
        ],
    }));
}

function remarks({ is_reduced: isReduced, upgrade, backups, history_problem: problem }) {
    const reduced = session.user === null
        ? ['A login may fail right now, so this summary needs none. ',
            h('a', { href: link('now') }, 'Try to log in')]
        : 'Addresses and notes are hidden, because your account lacks the PROCESS privilege.';
    return [
        isReduced && banner('neutral', reduced),
        upgrade && banner('neutral', upgrade),
        problem && banner('warning', h('strong', 'This host records no history: '), problem),
        backups?.warnings?.map((warning) => banner('warning', h('strong', 'Backups: '), warning)),
    ].filter(Boolean);
}

export function healthPage(parameters) {
    const feed = healthFeed();
    const health = feed.data;
    if (health === null) return card({ title: 'Health' }, content(feed));
    return [
        verdict(health, feed.error !== null),
        remarks(health),
        summary(health),
        hostCharts(parameters),
        eventsCard(health.is_reduced),
        session.user !== null && ['healthy', 'degraded'].includes(health.health) && changesCard(),
        nodesCard(feed),
        hostsCard(feed),
        followersCard(health),
        shardsCard(feed),
    ];
}
