/* changes.js: the recent risky changes, each with the command that undoes it.
 *
 * The query runs as the reader's account, so the server decides which changes it may see.
 */
import { command, readableDigest, statementLine } from './code.js';
import { query } from './feeds.js';
import * as format from './format.js';
import { chosenRowCount, firstRowsOr, numberColumn } from './grid.js';
import { sql } from './sql.js';
import { feedCard } from './states.js';
import { emptyState, muted, stacked } from './widgets.js';

const EVERY_MS = 10000;
const FIRST_ROWS = 10;

/** @typedef {{id: string, time_ms: number, account: ?string, names: ?string, row_count: number,
 *     text: ?string, can_undo: number}} Change */

/** @param {Change} change */
function changeCell({ text, names, account }) {
    const notes = [names && `in ${names}`, account && `by ${account}`];
    return stacked(statementLine(readableDigest(text ?? '')), notes.filter(Boolean).join(' · '));
}

/** @param {Change} change */
const undoCell = ({ id, can_undo: canUndo }) =>
    (canUndo ? command(`tessera undo ${id}`) : muted('no statement undoes it'));

const COLUMNS = [
    { title: 'Time', cell: (/** @type {Change} */ change) => format.moment(change.time_ms) },
    { title: 'Change', kind: 'wide', cell: changeCell },
    numberColumn('Rows', (/** @type {Change} */ change) => format.count(change.row_count || null)),
    { title: 'Undo', cell: undoCell },
];

export function changesCard() {
    const feed = query('changes', sql`SELECT CAST(id AS CHAR) AS id,
        UNIX_TIMESTAMP(time) * 1000 AS time_ms, account, LEFT(tables, 200) AS names, row_count,
        LEFT(statement, 1000) AS text, c.undo IS NOT NULL AS can_undo, COUNT(*) OVER () AS all_count
        FROM tessera.recent_changes AS c
        ORDER BY c.id DESC LIMIT ${chosenRowCount('changes', FIRST_ROWS)}`, EVERY_MS);
    const none = emptyState('neutral', 'No risky change is on record for your account',
        'Schema changes appear here, and transactions that update or delete many rows.');
    const head = { title: 'Recent changes', note: undefined, controls: undefined };
    return feedCard(head, feed, firstRowsOr(none, COLUMNS, 'changes'));
}
