/* events.js: a list of events, for the console's own observations and for the cluster's. */
import * as format from './format.js';
import { listOr } from './grid.js';
import { badge, emptyState, muted } from './widgets.js';

const LEVEL_TONES = { info: 'neutral', warning: 'warning', error: 'bad' };

/* Shows a list of events, each with `time_ms`, `level` and `text`. */
export const eventsView = listOr(emptyState('good', 'Nothing has happened'), [
    { title: 'Time', cell: (event) => muted(format.moment(event.time_ms)) },
    { title: 'Level', cell: ({ level }) => badge(LEVEL_TONES[level], level) },
    { title: 'Event', kind: 'wide', cell: (event) => event.text },
]);
