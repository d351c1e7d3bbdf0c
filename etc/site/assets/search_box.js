// The search box in the header of every page. It loads the index when it first gets the focus.
"use strict";
{
    const RESULTS_MAX = 30, EXCERPT_WORDS = 30;
    const assets = document.currentScript.src;

    function element(tag, properties, ...children) {
        const node = Object.assign(document.createElement(tag), properties);
        node.append(...children);
        return node;
    }

    const input = element("input", {type: "search", placeholder: "Search", ariaLabel: "Search", autocapitalize: "off", spellcheck: false});
    const results = element("div", {className: "search-results", hidden: true});
    const box = element("div", {className: "search-box", role: "search"}, input, results);
    let loading;

    // A page that was opened as a file may load scripts, but may not fetch data.
    function loadScript(name) {
        return new Promise((onload, onerror) => document.head.append(element("script", {src: new URL(name, assets), onload, onerror})));
    }

    // Returns the passage that has the most of the stems, with those marked.
    function excerpt(index, text, stems) {
        const words = text.trim().split(/\s+/);
        const found = words.map((word) => index.stemsOf(word).find((stem) => stems.has(stem)));
        const counts = found.map((stem, at) => stem ? new Set(found.slice(at, at + EXCERPT_WORDS / 2)).size : 0);
        const first = Math.max(0, counts.indexOf(Math.max(...counts)) - EXCERPT_WORDS / 3), end = first + EXCERPT_WORDS;
        const shown = words.slice(first, end).flatMap((word, at) => [found[first + at] ? element("mark", {}, word) : word, " "]);
        return element("p", {}, first ? "… " : "", ...shown, end < words.length ? "…" : "");
    }

    async function update() {
        loading ??= Promise.all(["lunr.min.js", "search_index.js", "search_data.js"].map(loadScript)).then(() => new SearchIndex(SEARCH_DATA));
        const index = await loading, {sections, stems} = index.search(input.value);
        const links = sections.slice(0, RESULTS_MAX).map(({page, anchor, title, heading, text}) =>
            element("a", {href: new URL(`../${page}#${anchor}`, assets)},
                element("strong", {}, anchor ? `${title} › ${heading}` : title), excerpt(index, text, stems)));
        results.replaceChildren(...links.length ? links : [element("p", {role: "status"}, "No page has these words.")]);
        results.hidden = !input.value.trim();
        results.scrollTop = 0;
    }

    function onKey(event) {
        const stops = [input, ...results.querySelectorAll("a")], at = stops.indexOf(event.target);
        if (event.key === "/" && at !== 0) {
            input.focus();
            input.select();
        } else if (event.key === "Enter" && at === 0) {
            update().then(() => results.querySelector("a")?.click());
        } else if (event.key === "Escape" && at >= 0) {
            event.target.blur();
            results.hidden = true;
        } else if (["ArrowDown", "ArrowUp"].includes(event.key) && at >= 0) {
            stops[event.key === "ArrowDown" ? at + 1 : at - 1]?.focus();
        } else {
            return;
        }
        event.preventDefault();
    }

    input.onfocus = input.oninput = update;
    document.addEventListener("keydown", onKey);
    document.addEventListener("click", (event) => results.hidden ||= event.target !== input);
    document.querySelector(".md-header__inner").append(box);
}
