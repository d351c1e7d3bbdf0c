/* chart.js: a line chart over time, drawn by the dygraphs library.
 *
 * The library writes its labels as markup, so it is given only numbers and constant names (DOM-1).
 * The legend is ours. It shows the values under the pointer, in all charts at once, or else the
 * newest ones. A canvas cannot use CSS variables, so the colours are read from the legend.
 */
import { h, redraw } from './dom.js';
import * as format from './format.js';

const SPAN_MS_MIN = 60 * 1000;

const graphs = new Map(); /* The library's object and its last input, by the chart's title. */
let pointedMs = null;

function point(timeMs) {
    pointedMs = timeMs;
    redraw();
}

function timeLabel(date, granularity) {
    const text = format.clock(date.getTime());
    return granularity < Dygraph.Granularity.MINUTELY ? text : text.slice(0, -':00'.length);
}

function fixedOptions(chart) {
    return {
        labels: ['time', ...chart.series.map(({ name }) => name)],
        fillGraph: true,
        fillAlpha: 0.09,
        strokeWidth: 1.6,
        includeZero: true,
        labelsKMG2: chart.format === format.bytes,
        axisLabelFontSize: 11,
        highlightCircleSize: 3,
        interactionModel: {},
        highlightCallback: (_, timeMs) => point(timeMs),
        unhighlightCallback: () => point(null),
        axes: {
            x: { drawGrid: false, pixelsPerLabel: 64, axisLabelFormatter: timeLabel },
            y: { axisLabelWidth: 50, pixelsPerLabel: 24, axisLabelFormatter: chart.format },
        },
    };
}

function changingOptions(element, { times, series }) {
    const swatches = [...element.parentNode.querySelectorAll('.swatch')];
    const { color } = getComputedStyle(element);
    return {
        colors: swatches.map((swatch) => getComputedStyle(swatch).color),
        gridLineColor: color,
        gridLineWidth: 1,
        axisLineColor: color,
        dateWindow: [Math.min(times[0], times.at(-1) - SPAN_MS_MIN), times.at(-1)],
        valueRange: series.some(({ values }) => values.some(Boolean)) ? null : [0, 1],
    };
}

function draw(element, chart) {
    const options = changingOptions(element, chart);
    const input = JSON.stringify([options, element.clientWidth]);
    let drawn = graphs.get(chart.title);
    if (drawn?.element === element && drawn.input === input) return;
    const file = chart.times.map((time, i) =>
        [new Date(time), ...chart.series.map(({ values }) => values[i])]);
    if (drawn?.element === element) {
        drawn.graph.updateOptions({ file, ...options });
        drawn.graph.resize();
    } else {
        drawn?.graph.destroy();
        /* The library's legend has inline styles, which the Content-Security-Policy forbids. */
        Dygraph.PLUGINS = [Dygraph.Plugins.Axes, Dygraph.Plugins.Grid];
        const graph = new Dygraph(element, file, { ...fixedOptions(chart), ...options });
        drawn = { element, graph };
    }
    graphs.set(chart.title, { ...drawn, input });
}

function plot(chart) {
    if (!window.Dygraph) {
        return h('p.plot.placeholder', 'Charts need the package libjs-dygraphs on this host.');
    }
    if (chart.times.length < 2) return h('p.plot.placeholder', 'Collecting the first samples…');
    /* The library measures the element, so it must wait until the whole page is in place. */
    const later = (element) => queueMicrotask(() => element.isConnected && draw(element, chart));
    return h('div.plot', { draw: later, role: 'img', 'aria-label': `${chart.title} over time` });
}

/* `chart` has a title, the `times` in milliseconds, `series` of { name, tone, values }, and the
 * `format` of a value. A value that is null leaves a gap. */
export function lineChart(chart) {
    const index = chart.times.indexOf(pointedMs);
    const legend = chart.series.map(({ name, tone, values }) => h('span',
        h('i.swatch', { class: tone }), name, h('b', chart.format(values.at(index)))));
    return h('section.card.chart',
        h('header', h('h2', chart.title), index >= 0 && h('span.muted', format.clock(pointedMs))),
        h('div.legend', legend),
        plot(chart));
}
