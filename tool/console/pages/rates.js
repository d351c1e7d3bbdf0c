/* rates.js: reads and writes a second, from two answers with counters that only grow. */
import { query } from './feeds.js';

const FIRST_MS = 1000;

/* Runs a statement that returns the columns `name`, `read_count` and `write_count`. Returns a
 * function from a name to its { reads, writes } a second. They are null until two complete answers
 * have come, and after a counter has started again with its daemon. */
export function ioRates(feedName, statement) {
    const feed = query(feedName, statement);
    if (!feed.previous) feed.everyMs = FIRST_MS;
    const byName = (answer) =>
        new Map(answer?.warnings.length === 0 ? answer.data?.map((row) => [row.name, row]) : []);
    const [now, before] = [byName(feed), byName(feed.previous)];
    const seconds = (feed.loadedMs - feed.previous?.loadedMs) / 1000;
    const rate = (name, counter) => {
        const growth = now.get(name)?.[counter] - before.get(name)?.[counter];
        return growth >= 0 ? growth / seconds : null;
    };
    return (name) => ({ reads: rate(name, 'read_count'), writes: rate(name, 'write_count') });
}
