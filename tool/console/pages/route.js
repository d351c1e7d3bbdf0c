/* route.js: the address of a page, such as #/statements?period=1h.
 *
 * The address holds a page's filters and order, so that it can be bookmarked and sent to a
 * colleague. Any site can link to an address, so a parameter must never make the console change
 * anything or run a statement of the link's choosing.
 */
import { redraw } from './dom.js';

export function currentRoute() {
    const [, page, search] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/);
    return { page: page || 'health', parameters: Object.fromEntries(new URLSearchParams(search)) };
}

/* Parameters that are null or empty are left out. */
export function link(page, parameters = {}) {
    const given = Object.entries(parameters).filter(([, value]) => value != null && value !== '');
    return `#/${page}${given.length > 0 ? '?' : ''}${new URLSearchParams(given)}`;
}

/* Changes parameters of the current page, without a new entry in the browser's history. */
export function setParameters(changes) {
    const { page, parameters } = currentRoute();
    history.replaceState(null, '', link(page, { ...parameters, ...changes }));
    redraw();
}

/* Like setParameters, with a new entry in the browser's history. */
export function pushParameters(changes) {
    history.pushState(null, '', location.hash);
    setParameters(changes);
}
