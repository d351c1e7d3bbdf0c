/* code.js: shows statements with their syntax coloured, and commands with a button to copy them. */
import { h } from './dom.js';
import { icon } from './icons.js';
import { notify } from './notices.js';

const KEYWORDS = new Set(`ADD ALL ALTER AND AS ASC BEGIN BETWEEN BY CALL CASE CHECK COLUMN COMMIT
    CREATE CROSS DATABASE DEFAULT DELETE DESC DISTINCT DO DROP DUPLICATE ELSE END EXISTS EXPLAIN FOR
    FROM FUNCTION GRANT GROUP HAVING IN INDEX INNER INSERT INTO INTERVAL IS JOIN KEY KILL LEFT LIKE
    LIMIT LOCK NOT NULL OFFSET ON OR ORDER OUTER OVER PARTITION PRIMARY RECURSIVE REPLACE REVOKE
    RIGHT ROLLBACK SCHEMA SELECT SET SHARE SHOW START TABLE THEN TO TRANSACTION TRUNCATE UNION
    UNIQUE UPDATE USE USING VALUES WHEN WHERE WITH`.split(/\s+/));
const TOKEN = /(`[^`]*`?|'(?:\\.|[^'\\])*'?|\/\*[^]*?(?:\*\/|$)|[\p{L}\p{N}_$]+|\?)/u;
const DIGEST_NOISE = /`((?:``|[^`])*)`|\b([A-Z_]+) (?=\()| \. | [,)]|\( /g;
const LINE_CHARACTERS_MAX = 240;
const BLOCK_CHARACTERS_MAX = 8000;

function token(text) {
    if (KEYWORDS.has(text.toUpperCase())) return h('span.keyword', text);
    if (/^['\d?]/.test(text)) return h('span.literal', text);
    if (text.startsWith('/*')) return h('span.muted', text);
    return text;
}

function coloured(text, charactersMax) {
    const shown = text.length > charactersMax ? `${text.slice(0, charactersMax)} …` : text;
    return shown.split(TOKEN).filter(Boolean).map(token);
}

/* Removes the quotes and spaces of a digest's text that a person would not write. */
export function readableDigest(text) {
    const plain = (name) => /^[a-z_]\w*$/i.test(name) && !KEYWORDS.has(name.toUpperCase());
    const usual = text.replace(/^(CREATE|ALTER|DROP|RENAME) SYSTEM_USER /, '$1 USER ');
    return usual.replace(DIGEST_NOISE, (all, name, word) => {
        if (name !== undefined) return plain(name) ? name : all;
        return KEYWORDS.has(word) ? all : all.trim();
    });
}

/* Shows the beginning of a statement in at most two lines. */
export function statementLine(text) {
    if (!text) return null;
    return h('code.statement', { title: text.slice(0, BLOCK_CHARACTERS_MAX) },
        coloured(text, LINE_CHARACTERS_MAX));
}

function copyButton(text) {
    const onclick = async () => {
        try {
            await navigator.clipboard.writeText(text);
            notify('good', 'Copied.');
        } catch {
            notify('warning', 'The browser does not allow copying here. Select the text instead.');
        }
    };
    return h('button.quiet', { type: 'button', onclick, title: 'Copy', 'aria-label': 'Copy' },
        icon('copy'));
}

export function statementBlock(text) {
    return h('div.code-block', h('pre', { tabindex: 0 }, coloured(text, BLOCK_CHARACTERS_MAX)),
        copyButton(text));
}

export function command(text) {
    return h('span.command', h('code', text), copyButton(text));
}
