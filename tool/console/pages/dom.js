/* dom.js: describes a page as a tree of plain objects, and updates the document to match it.
 *
 * A page is redrawn every few seconds. Changing only the nodes that differ keeps the reader's
 * focus, selection and scroll position.
 *
 *   (DOM-1) A string always becomes a text node or the value of an attribute. No file of the
 *       console parses a string as markup, so a name or a statement cannot inject any.
 *   (DOM-2) An element with a `key` stays with its subject when its siblings come and go. A focused
 *       button therefore never comes to stand for another connection.
 */

class Description {
    constructor(selector, properties, children) {
        Object.assign(this, { selector, properties, children });
    }
}

const SVG_TAGS = new Set(['svg', 'path']);
const descriptions = new WeakMap();
const identities = new WeakMap();

/* Describes an element, as in h('a.button', { href }, 'Open'). The properties are optional, and are
 * attributes except for these:
 *   key          identifies the element among its siblings
 *   onclick ...  handle events
 *   value        sets the content of a form control
 *   style        is an object, because the Content-Security-Policy forbids the attribute
 *   draw         is called with the element after each update, and manages its children
 * Children may be nested in arrays. Those that are null, undefined or false are left out. */
export function h(selector, ...children) {
    const properties = children[0]?.constructor === Object ? children.shift() : {};
    return new Description(selector, properties, children);
}

function create(child) {
    if (!(child instanceof Description)) return document.createTextNode('');
    const [tag] = child.selector.split('.');
    if (SVG_TAGS.has(tag)) return document.createElementNS('http://www.w3.org/2000/svg', tag);
    return document.createElement(tag);
}

function setProperty(element, name, value) {
    if (name.startsWith('on')) element[name] = value ?? null;
    else if (name === 'style') Object.assign(element.style, value);
    else if (name.startsWith('aria-') && value != null) element.setAttribute(name, value);
    else if (value == null || value === false) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? '' : value);
}

function attributesOf({ selector, properties }) {
    const { key, draw, value, ...attributes } = properties;
    const classes = [...selector.split('.').slice(1), properties.class].filter(Boolean);
    return { ...attributes, class: classes.join(' ') || null };
}

/* A description that is used again costs nothing, which lets a page keep a large one. */
function update(node, child) {
    if (!(child instanceof Description)) {
        if (node.data !== String(child)) node.data = String(child); /* DOM-1 */
        return;
    }
    if (descriptions.get(node) === child) return;
    const before = descriptions.has(node) ? attributesOf(descriptions.get(node)) : {};
    const after = attributesOf(child);
    for (const name of Object.keys({ ...before, ...after })) {
        if (before[name] !== after[name]) setProperty(node, name, after[name]);
    }
    descriptions.set(node, child);
    const { draw, value } = child.properties;
    if (draw) draw(node);
    else updateChildren(node, child.children);
    if (value !== undefined && node.value !== value) node.value = value;
}

/* Returns the children by identity, which is their kind and key, numbered in case it repeats. */
function identify(children) {
    const counts = new Map();
    const present = children.flat(Infinity).filter((child) => child != null && child !== false);
    return new Map(present.map((child) => {
        const kind = `${child.selector ?? 'text'} ${child.properties?.key ?? ''}`;
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
        return [`${counts.get(kind)} ${kind}`, child];
    }));
}

function updateChildren(parent, children) {
    const wanted = identify(children);
    const kept = new Map();
    for (const node of [...parent.childNodes]) {
        if (wanted.has(identities.get(node))) kept.set(identities.get(node), node);
        else node.remove();
    }
    let next = parent.firstChild;
    for (const [identity, child] of wanted) {
        const node = kept.get(identity) ?? create(child);
        identities.set(node, identity);
        if (node === next) next = node.nextSibling;
        else parent.insertBefore(node, next);
        update(node, child);
        if (child.properties?.autofocus && !kept.has(identity)) node.focus();
    }
}

let root = null;
let isScheduled = false;

function renderNow() {
    const focused = document.activeElement;
    isScheduled = false;
    updateChildren(root.element, [root.view()]);
    /* A node loses the focus when it moves among its siblings. */
    if (document.activeElement === document.body) focused?.focus({ preventScroll: true });
}

/* Makes `element` show the description that `view` returns, now and after each redraw. */
export function mount(element, view) {
    root = { element, view };
    renderNow();
}

/* Asks for an update of the document. All calls of one task share one update. */
export function redraw() {
    if (isScheduled) return;
    isScheduled = true;
    queueMicrotask(renderNow);
}
