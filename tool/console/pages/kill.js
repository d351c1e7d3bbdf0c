/* kill.js: the button that ends a connection or its statement, after a question. */
import { runStatements } from './api.js';
import { statementBlock } from './code.js';
import { h } from './dom.js';
import { OWN_COMMENT, refreshNow } from './feeds.js';
import { confirmAction, notify } from './notices.js';
import { errorText } from './states.js';

const TIMEOUT_S = 10;
const ER_NO_SUCH_THREAD = 1094;
const ER_KILL_DENIED_ERROR = 1095;

export const isKill = (text) => /^KILL (?:QUERY |CONNECTION )?\d+;?$/.test(text);

function report(error, statement) {
    if (!error) {
        notify('good', `${statement} is done.`);
    } else if (error.code === ER_NO_SUCH_THREAD) {
        notify('neutral', 'The connection had already ended.');
    } else if (error.code === ER_KILL_DENIED_ERROR) {
        notify('bad', 'Ending another account’s connection needs the CONNECTION_ADMIN privilege.');
    } else {
        notify('bad', `${statement} has failed: ${errorText(error)}`);
    }
}

async function kill({ statement, title, consequence, subject, action }) {
    const body = [h('p', consequence), subject && statementBlock(subject)];
    if (!isKill(statement) || !(await confirmAction({ title, body, action }))) return;
    const statements = [`${OWN_COMMENT} ${statement}`];
    const [{ error }] = await runStatements(statements, { timeoutS: TIMEOUT_S })
        .catch((failure) => [{ error: failure }]);
    report(error, statement);
    refreshNow();
}

/* `order` has the KILL `statement`, and for the question its `title`, the `consequence`, the SQL
 * text that is its `subject`, and the name of the `action`. */
export function killButton(label, order) {
    const onclick = () => kill(order);
    return h('button.danger.small', { 'aria-label': order.action, onclick }, label);
}
