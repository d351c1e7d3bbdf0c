// The ranking of the site's sections for a query. It is a form of BM25F (S. Robertson and H. Zaragoza, "The Probabilistic
// Relevance Framework: BM25 and Beyond", 2009). Lunr supplies Porter's stemmer, the stop words and the fuzzy matching.
"use strict";

const FIELD_WEIGHTS = {heading: 3, subjects: 4, title: 1.5, labels: 1, text: 1};
const BM25_K1 = 4, BM25_B = 0.4;
const PAIR_WEIGHT = 0.4; // for two words of the query that are also neighbours in the section
const SYNONYM_WEIGHT = 0.8;
const QUERY_WORDS_MAX = 16, GUESSES_MAX = 20;
// Most readers want to use Tessera, so guides come before the reference, and both come before the internals.
const PAGE_WEIGHTS = [[/^docs\/internals\//, 0.55], [/^docs\/reference\/|^SECURITY|^CONTRIB|^ARCH/, 0.85], [/^docs\/|^index|^examples\//, 1], [/^/, 0.45]];
const FILLERS = new Set(["another", "want"]); // in addition to the stop words
const WORD = /[a-z0-9]\w+/gi;

class SearchIndex {
    stems = new Map();
    postings = new Map(); // For each stem and pair of stems, the weight that it has in each section.
    synonyms = new Map();

    constructor({sections, synonyms}) {
        for (const field in FIELD_WEIGHTS) this.addField(sections, field);
        this.sectionCount = sections.length;
        this.words = [...this.stems.keys()].sort();
        for (const [asked, written] of synonyms) {
            for (const stem of this.stemsOf(asked)) this.synonyms.set(stem, [...this.synonyms.get(stem) ?? [], ...this.stemsOf(written)]);
        }
    }

    // Returns undefined for a stop word.
    stem(word) {
        if (FILLERS.has(word)) return undefined;
        if (!this.stems.has(word)) this.stems.set(word, lunr.stopWordFilter(word) && lunr.stemmer(new lunr.Token(word)).toString());
        return this.stems.get(word);
    }

    // A name such as max_connections counts as a whole and as its parts.
    wordsOf(text) {
        return text.toLowerCase().replace(/\b\w+n['’]t\b/g, "not").replace(/\b\w+_\w+/g, (name) => `${name} ${name.replaceAll("_", " ")}`).match(WORD) ?? [];
    }

    stemsOf(text) {
        return this.wordsOf(text).map((word) => this.stem(word)).filter(Boolean);
    }

    addField(sections, field) {
        const texts = sections.map((section) => this.stemsOf(String(section[field])));
        const meanLength = texts.flat().length / texts.filter((stems) => stems.length).length;
        sections.forEach((section, at) => {
            const stems = texts[at], counts = new Map();
            const damping = 1 - BM25_B + BM25_B * stems.length / meanLength;
            const pairs = stems.slice(1).map((stem, before) => `${stems[before]} ${stem}`);
            for (const term of [...stems, ...pairs]) counts.set(term, (counts.get(term) ?? 0) + 1);
            for (const [term, count] of counts) {
                if (!this.postings.has(term)) this.postings.set(term, new Map());
                const weights = this.postings.get(term);
                weights.set(section, (weights.get(section) ?? 0) + FIELD_WEIGHTS[field] * Math.sqrt(count) / damping);
            }
        });
    }

    // Returns the stems that may stand for a word of the query, with their weights. An unknown word may be unfinished or misspelt.
    alternatives(word) {
        const stem = this.stem(word);
        const others = this.synonyms.get(stem) ?? (this.postings.has(stem) ? [] : this.guesses(word).map((guess) => this.stem(guess)));
        return [[stem, 1], ...others.filter(Boolean).map((other) => [other, SYNONYM_WEIGHT])];
    }

    guesses(word) {
        const longer = this.words.filter((known) => known.startsWith(word));
        if (longer.length || !/^[a-z]{5,20}$/.test(word)) return longer.slice(0, GUESSES_MAX);
        this.wordSet ??= lunr.TokenSet.fromArray(this.words);
        return this.wordSet.intersect(lunr.TokenSet.fromFuzzyString(word, 1)).toArray();
    }

    // Returns each section's score for the best of the alternatives. They share one inverse document frequency, so that a
    // rare synonym does not beat the word itself.
    scores(alternatives) {
        const best = new Map();
        for (const [term, factor] of alternatives) {
            for (const [section, weight] of this.postings.get(term) ?? []) best.set(section, Math.max(best.get(section) ?? 0, factor * weight / (weight + BM25_K1)));
        }
        return [...best].map(([section, weight]) => [section, weight * Math.log(1 + this.sectionCount / best.size)]);
    }

    // Returns the matching sections, best first, and the stems that were looked for.
    search(query) {
        const words = this.wordsOf(query).filter((word) => this.stem(word)).slice(0, QUERY_WORDS_MAX).map((word) => this.alternatives(word));
        const hits = new Map();
        words.forEach((word, at) => {
            for (const [section, score] of this.scores(word)) {
                const hit = hits.get(section) ?? {score: 0, wordCount: 0};
                hits.set(section, {score: hit.score + score, wordCount: hit.wordCount + 1});
            }
            const pairs = (words[at - 1] ?? []).flatMap(([first, a]) => word.map(([second, b]) => [`${first} ${second}`, a * b]));
            for (const [section, score] of this.scores(pairs)) hits.get(section).score += PAIR_WEIGHT * score;
        });
        for (const [{page}, hit] of hits) hit.score *= Math.sqrt(hit.wordCount) * PAGE_WEIGHTS.find(([pattern]) => pattern.test(page))[1];
        return {sections: [...hits.keys()].sort((a, b) => hits.get(b).score - hits.get(a).score), stems: new Set(words.flat().map(([stem]) => stem))};
    }
}
