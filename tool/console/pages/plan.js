/* plan.js: asks for the plan of a statement, and draws it as a tree.
 *
 *   (PLAN-1) Asking for a plan never executes the statement. ANALYZE is valid only before FORMAT,
 *       so no text can turn `explainOf` into EXPLAIN ANALYZE, and the server accepts only one
 *       statement in a request. Only the Analyze button of the query box uses `analyzeOf`.
 *
 * EXPLAIN FORMAT=TREE has a line for each operator, indented by four spaces for each level:
 *   -> Table scan on t, shards: 4 of 4  (rows=9) (actual time=0.1..0.4 rows=9 loops=1 requests=4)
 */
import { readableDigest } from './code.js';
import { h } from './dom.js';
import * as format from './format.js';
import { badge, bar } from './widgets.js';

export const explainOf = (statement) => `EXPLAIN FORMAT=TREE ${statement}`;
export const analyzeOf = (statement) => `EXPLAIN ANALYZE ${statement}`;

export function isExplainable(statement) {
    const start = statement.replace(/^(?:\s|\(|\/\*[^]*?\*\/|(?:-- |#).*\n)+/, '');
    return /^(?:SELECT|WITH|TABLE|VALUES|INSERT|REPLACE|UPDATE|DELETE)\b/i.test(start);
}

export function isPlan({ columns, rows }) {
    return columns.length === 1 && columns[0].name === 'EXPLAIN' && /^-> /.test(rows[0]?.[0]);
}

function parseMeasures(text) {
    const number = (pattern) => Number(text.match(pattern)?.[1] ?? NaN);
    const loops = number(/ loops=(\d+)/);
    if (Number.isNaN(loops)) return null;
    return {
        loops,
        seconds: (number(/actual time=\S+?\.\.(\S+)/) * loops) / 1000,
        rows: number(/ rows=([\d.]+)/),
        requests: number(/ requests=(\d+)/),
        bytes: number(/ bytes=(\d+)/),
    };
}

function parseOperator(line) {
    const [, text, estimate, rest = ''] = line.match(/^([^]*?)(?: {2}\(rows=(\d+)\)(.*))?$/);
    const [, title, detail] = text.match(/^([^]*?)(?:(?:[,:] | (?=\()| (?=by ))([^]*))?$/);
    const shards = detail?.match(/(?:^|, )(shards: (\d+) of (\d+)[^,]*)/);
    return {
        title,
        detail: detail?.replace(shards?.[0] ?? '', '').replace(/^, /, ''),
        shards: shards && { text: shards[1], areAll: shards[2] === shards[3] && shards[3] > 1 },
        estimate,
        measures: parseMeasures(rest),
        remark: rest.replace(/ \(actual [^)]*\)/, '').replace(/[()]/g, '').trim(),
        children: [],
    };
}

/* Returns the top operators, and the lines that follow the tree, which name the waits and rules. */
function parsePlan(text) {
    const [tree, ...notes] = text.trimEnd().split(/\n(?=[A-Z][a-z ()]+: .*(?:\n[A-Z].*)*$)/);
    const path = [{ children: [] }];
    for (const line of tree.split(/\n(?= *-> )/)) {
        const indent = line.indexOf('-> ');
        const operator = parseOperator(line.slice(indent + 3));
        path.length = Math.min(path.length, Math.floor(indent / 4) + 1);
        path.at(-1).children.push(operator);
        path.push(operator);
    }
    return { roots: path[0].children, notes };
}

function measuresView({ seconds, rows, loops, requests, bytes }, totalSeconds) {
    const facts = [
        format.plural(rows, 'row') + (loops > 1 ? ` in each of ${format.count(loops)} loops` : ''),
        requests > 0 && `${format.plural(requests, 'request')}, ${format.bytes(bytes)}`,
    ];
    return h('div.measures', bar(format.ratio(seconds, totalSeconds), format.seconds(seconds)),
        h('span.muted', facts.filter(Boolean).join(' · ')));
}

function operatorView(operator, totalSeconds) {
    const { title, detail, shards, estimate, measures, remark, children } = operator;
    return h('li',
        h('div.node.operator',
            h('div.grow',
                h('div.row', h('strong', title),
                    title.startsWith('Table scan') && badge('warning', 'full scan'),
                    shards && badge(shards.areAll ? 'accent' : 'neutral', shards.text),
                    estimate && h('span.muted', `about ${format.plural(estimate, 'row')}`)),
                detail && h('code.muted', readableDigest(detail)),
                remark && h('div.muted', remark)),
            measures && measuresView(measures, totalSeconds)),
        children.length > 0 && h('ul', children.map((child) => operatorView(child, totalSeconds))));
}

export function planView(text) {
    const { roots, notes } = parsePlan(text);
    const totalSeconds = roots[0].measures?.seconds;
    return h('div.padded.scroll',
        h('ul.tree.plan', roots.map((root) => operatorView(root, totalSeconds))),
        notes.map((note) => h('p.muted.plan-note', note)));
}
