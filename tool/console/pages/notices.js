/* notices.js: short messages about the outcome of an action, and the question before one. */
import { h, redraw } from './dom.js';
import { icon } from './icons.js';

const NOTICE_MS = 8000;

let notice = null;
let timer = null;
let question = null;

/* `tone` is good, warning, bad or neutral. A new notice replaces the one before. */
export function notify(tone, text) {
    const show = (next) => {
        notice = next;
        redraw();
    };
    clearTimeout(timer);
    timer = setTimeout(show, NOTICE_MS, null);
    show({ tone, text });
}

/* Asks in a modal dialog, and resolves to whether the user chose the action. The dialog keeps its
 * content while the page behind it changes. */
export function confirmAction({ title, body, action }) {
    return new Promise((resolve) => {
        question = { title, body, action, resolve };
        redraw();
        queueMicrotask(() => document.querySelector('dialog').showModal());
    });
}

function answer(isConfirmed) {
    document.querySelector('dialog').close();
    question?.resolve(isConfirmed);
    question = null;
    redraw();
}

function dialogContent({ title, body, action }) {
    return [
        h('h2', { id: 'question' }, title),
        body,
        h('div.actions',
            h('button', { onclick: () => answer(false), autofocus: true }, 'Leave it'),
            h('button.danger.solid', { onclick: () => answer(true) }, action)),
    ];
}

export function noticesView() {
    return [
        h('div.notices', { role: 'status' },
            notice && h('div.notice', { class: notice.tone }, icon(notice.tone), notice.text)),
        h('dialog', { oncancel: () => answer(false), 'aria-labelledby': 'question' },
            question && dialogContent(question)),
    ];
}
