/* icons.js: the console's icons, as strokes on a grid of 24 by 24. */
import { h } from './dom.js';

const CIRCLE = 'M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18z';
const PATHS = {
    health: 'M3 12h4l3-7l4 14l3-7h4',
    statements: 'M4 6h16M4 12h11M4 18h6',
    now: `${CIRCLE}M12 7v5l3 2`,
    tables: 'M4 5h16v14H4zM4 10h16M10 10v9',
    work: 'M3 6h18v4H3zM15 6v4M3 14h18v4H3zM9 14v4',
    query: 'M5 7l5 5l-5 5M13 17h6',
    good: `${CIRCLE}M8.5 12.3l2.4 2.4l4.6-5`,
    warning: 'M12 4l9 16H3zM12 10.5v4M12 17.2v.1',
    bad: `${CIRCLE}M9.3 9.3l5.4 5.4M14.7 9.3l-5.4 5.4`,
    neutral: `${CIRCLE}M12 11v5M12 8v.1`,
    lock: 'M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3',
    copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
    light: 'M12 8a4 4 0 1 0 0 8a4 4 0 0 0 0-8zM12 2v2M12 20v2M2 12h2M20 12h2M5 5l1.4 1.4' +
        'M17.6 17.6L19 19M5 19l1.4-1.4M17.6 6.4L19 5',
    dark: 'M20 14.5A8.5 8.5 0 0 1 9.5 4A8.5 8.5 0 1 0 20 14.5z',
    pause: 'M9 5v14M15 5v14',
    play: 'M8 5l11 7l-11 7z',
    back: 'M14 6l-6 6l6 6',
    logout: 'M10 4H5v16h5M15 8l4 4l-4 4M19 12H10',
};

export function icon(name) {
    return h('svg.icon', { viewBox: '0 0 24 24', 'aria-hidden': true },
        h('path', { d: PATHS[name] }));
}
