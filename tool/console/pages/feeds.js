/* feeds.js: keeps the data of the visible page fresh.
 *
 * A page names the data that it needs while it is drawn, and gets a feed with the newest answer.
 * Two loops refresh the feeds that the last drawing has named. One reads the console's own
 * documents and the other runs SQL, so that a cluster that hangs does not hold up its verdict.
 *
 *   (FEEDS-1) Each loop has at most one request outstanding, and a hidden or paused page does not
 *       refresh. After a slow answer a feed waits longer, so that the pages add little to the
 *       load of a cluster that is already in trouble.
 *   (FEEDS-2) A failure keeps the last answer, beside the error. Only an answer to another
 *       statement, or one that the account may no longer see, is dropped.
 *   (FEEDS-3) The statements that are due share one request, because each request is a login. After
 *       a failure a statement goes alone, so that one that hangs does not take the others along.
 */
import { ApiError, request, rowsOf, runStatements, STATEMENTS_MAX } from './api.js';
import { redraw } from './dom.js';

/* The pages recognize their own statements by this comment, and hide them. */
export const OWN_COMMENT = '/* console */';

const EVERY_MS = 5000;
const RETRY_MS = 2000;
const TICK_MS = 250;
const TIMEOUT_S = 10;
const FEEDS_MAX = 48;
const ROWS_MAX = 10000;
const GATEWAY_TIMEOUT = 504;
const OUTDATED = { isOutdated: true, dueMs: 0 };

const feeds = new Map(); /* By name, the least recently named first. */
const loops = [];
let wanted = new Set();
let wantedBefore = new Set();

export const refresh = { isPaused: false };

function want(name, source, properties) {
    const feed = feeds.get(name) ?? { data: null, error: null, warnings: [] };
    if (feed.source !== source) Object.assign(feed, { source, error: null, ...OUTDATED });
    if (!wantedBefore.has(feed)) Object.assign(feed, OUTDATED);
    feeds.delete(name);
    feeds.set(name, Object.assign(feed, properties));
    if (feeds.size > FEEDS_MAX) feeds.delete(feeds.keys().next().value);
    wanted.add(feed);
    return feed;
}

/* Returns the feed of a statement, whose `data` are its rows, or null before the first answer. If
 * the statement of a name changes, or the reader returns to a page, the old rows remain until new
 * ones arrive, and `isOutdated` is set. `previous` is the feed as it was one answer before. */
export function query(name, statement, everyMs = EVERY_MS) {
    return want(name, statement.text ?? statement, { isSql: true, everyMs });
}

/* Returns the feed of one of the console's documents, such as `health`. A `body` is posted. */
export function resource(name, everyMs, path = name, body = undefined) {
    return want(name, JSON.stringify([path, body]), { isSql: false, everyMs, path, body });
}

export const wantedFeeds = () => [...wanted];

/* Calls `view`, and from then on refreshes the feeds that it has named. */
export function withFeeds(view) {
    [wantedBefore, wanted] = [wanted, new Set()];
    const description = view();
    for (const loop of loops) loop.wake?.();
    return description;
}

/* Loads the visible feeds at once, after an action that has changed them. */
export function refreshNow() {
    for (const feed of wanted) feed.dueMs = 0;
    redraw();
}

export function forgetFeeds() {
    feeds.clear();
}

function settle(feed, source, { data, warnings = [], error = null }) {
    const isSame = feed.loadedSource === source;
    Object.assign(feed, { error, isOutdated: false });
    if (error === null) {
        const previous = isSame ? { ...feed, previous: null } : null;
        const loadedMs = Date.now();
        Object.assign(feed, { data, warnings, previous, loadedSource: source, loadedMs });
    } else if (!isSame || error.isDenied) {
        Object.assign(feed, { data: null, warnings: [], loadedSource: null }); /* FEEDS-2 */
    }
}

function outcomeOf(result) {
    if (!result) return { error: new ApiError(0, { message: 'The statement did not run.' }) };
    if (result.error) return { error: new ApiError(200, result.error) };
    const warnings = result.warnings.filter(({ level }) => level !== 'Note');
    if (result.is_truncated) warnings.push({ message: 'The answer was too long, and is cut off.' });
    return { data: rowsOf(result), warnings };
}

/* The rows of the history become objects, like those of a statement. */
async function fetchDocument({ path, body }) {
    const reply = await request(path, body);
    const objectOf = (row) => Object.fromEntries(row.map((value, i) => [reply.columns[i], value]));
    return reply.columns ? { ...reply, rows: reply.rows.map(objectOf) } : reply;
}

async function fetchOutcomes(batch, signal) {
    try {
        if (!batch[0].isSql) return [{ data: await fetchDocument(batch[0]) }];
        const statements = batch.map(({ source }) => `${OWN_COMMENT} ${source}`);
        const options = { signal, timeoutS: TIMEOUT_S, rows_max: ROWS_MAX };
        const results = await runStatements(statements, options);
        return batch.map((_, i) => outcomeOf(results[i]));
    } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (error.status === GATEWAY_TIMEOUT) {
            Object.assign(error, { code: 0, message: 'The cluster has not answered in time.' });
        }
        return batch.map(() => ({ error }));
    }
}

const hasFailed = ({ error }) => error !== null && !error.isDenied;

/* FEEDS-1 */
function restMs(feed, tookMs) {
    return hasFailed(feed) ? Math.max(RETRY_MS, tookMs) : Math.max(feed.everyMs, 3 * tookMs);
}

/* A request is abandoned once the reader has left the page or changed all of its statements. */
async function load(loop, batch) {
    const sources = batch.map(({ source }) => source);
    const isCurrent = (feed, i) => feed.source === sources[i];
    const controller = new AbortController();
    const startMs = performance.now();
    loop.wake = () => {
        if (!batch.some((feed, i) => wanted.has(feed) && isCurrent(feed, i))) controller.abort();
    };
    /* If refreshNow is called meanwhile, the time is 0 again, and the feed is loaded once more. */
    for (const feed of batch) feed.dueMs = startMs;
    const outcomes = await fetchOutcomes(batch, controller.signal);
    if (controller.signal.aborted) return;
    const endMs = performance.now();
    batch.forEach((feed, i) => {
        if (!isCurrent(feed, i)) return;
        settle(feed, sources[i], outcomes[i]);
        if (feed.dueMs !== 0) feed.dueMs = endMs + restMs(feed, endMs - startMs);
    });
    redraw();
}

function isDue(feed) {
    if (feed.dueMs === 0) return true;
    return !refresh.isPaused && !document.hidden && feed.dueMs <= performance.now();
}

function nextBatch(isSql) {
    const due = wantedFeeds().filter((feed) => feed.isSql === isSql && isDue(feed));
    const goesAlone = (feed) => !isSql || hasFailed(feed);
    due.sort((a, b) => a.dueMs - b.dueMs);
    if (due.length === 0 || goesAlone(due[0])) return due.slice(0, 1); /* FEEDS-3 */
    return due.filter((feed) => !goesAlone(feed)).slice(0, STATEMENTS_MAX);
}

async function run(loop) {
    for (;;) {
        const batch = nextBatch(loop.isSql);
        if (batch.length > 0) {
            await load(loop, batch);
            continue;
        }
        await new Promise((resolve) => {
            loop.wake = resolve;
            setTimeout(resolve, TICK_MS);
        });
    }
}

export function startFeeds() {
    loops.push({ isSql: false }, { isSql: true });
    loops.forEach(run);
}
