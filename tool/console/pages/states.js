/* states.js: what a page shows in place of data that is loading, denied, stale or out of reach. */
import { session } from './api.js';
import { statementBlock } from './code.js';
import { h } from './dom.js';
import { wantedFeeds } from './feeds.js';
import * as format from './format.js';
import { icon } from './icons.js';
import { editInQueryBox } from './query.js';
import { sql } from './sql.js';
import { badge, banner, card, emptyState } from './widgets.js';

const WARNINGS_MAX = 3;

export const skeleton = () =>
    h('div.skeleton', { role: 'img', 'aria-label': 'Loading' }, h('div'), h('div'), h('div'));

export const errorText = ({ code, message }) => (code ? `${message} (error ${code})` : message);

function grantsText() {
    const [, user, host] = session.account.match(/^([^]*)@(.*)$/);
    const account = sql`${user}@${host}`;
    return sql`GRANT PROCESS ON *.* TO ${account};
        GRANT SELECT ON performance_schema.* TO ${account};
        GRANT SELECT ON sys.* TO ${account};
        GRANT SELECT ON tessera.* TO ${account};`.text;
}

function failureView(error) {
    if (error.isDenied) return emptyState('neutral', 'You may not see this', error.message);
    return emptyState('warning', 'Not available right now', errorText(error),
        h('div', 'The page keeps trying.'));
}

/* Returns `view(data)`, or the reason why the feed has no data. */
export function content(feed, view) {
    if (feed.data === null) return feed.error ? failureView(feed.error) : skeleton();
    /* An empty answer would look like good news, although the daemons that know are silent. */
    const isVoid = feed.data.length === 0 && feed.warnings.length > 0;
    return h('div.content', { 'aria-busy': feed.isOutdated },
        isVoid ? emptyState('warning', 'Not known right now', feed.warnings[0].message)
            : view(feed.data));
}

const isStale = (feed) => feed.data !== null && feed.error !== null;

/* Returns a card for a feed. A card that is filled by SQL offers its statement. */
export function feedCard({ title, note, controls }, feed, view) {
    const showSql = feed.isSql && h('button.quiet', {
        title: 'Open the SQL of this card in the query box',
        'aria-label': `Open the SQL of ${title} in the query box`,
        onclick: () => editInQueryBox(feed.source),
    }, icon('query'));
    const asOf = isStale(feed) && badge('warning', `as of ${format.moment(feed.loadedMs)}`);
    return card({ title, note, controls: [asOf, controls, showSql] }, content(feed, view));
}

function staleBanner(feeds) {
    const [oldest] = feeds.filter(isStale).sort((a, b) => a.loadedMs - b.loadedMs);
    return oldest && banner('warning',
        h('strong', `These figures are from ${format.moment(oldest.loadedMs)}. `),
        `The page keeps trying to refresh them. ${errorText(oldest.error)}`);
}

function incompleteBanner(feeds) {
    const messages = new Set(feeds.flatMap((feed) => feed.warnings).map(({ message }) => message));
    return messages.size > 0 && banner('warning', h('strong', 'These figures may be incomplete.'),
        [...messages].slice(0, WARNINGS_MAX).map((message) => h('div', message)));
}

function deniedBanner(feeds) {
    /* A plan or a definition needs privileges on its own tables, which these grants lack. */
    const isDenied = ({ error, source }) => error?.isDenied && !/^(?:EXPLAIN|SHOW)/.test(source);
    return feeds.some(isDenied) && banner('neutral',
        h('strong', `${session.account} lacks privileges for this page. `),
        'An administrator can grant them:', statementBlock(grantsText()));
}

/* Returns the banners about all feeds of the page, so that each trouble is told only once. */
export function feedBanners() {
    const feeds = wantedFeeds();
    return [staleBanner(feeds), incompleteBanner(feeds), deniedBanner(feeds)];
}
