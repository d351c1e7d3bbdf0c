/* tool/console/journal.h: the recent changes that this console has seen between its surveys. */
#ifndef TOOL_CONSOLE_JOURNAL_H
#define TOOL_CONSOLE_JOURNAL_H

#include "tool/console/survey.h"

enum { JOURNAL_ENTRIES_MAX = 100, JOURNAL_TEXT_BYTES_MAX = 240 };

struct journal_entry {
    uint64_t wall_us;
    const char *level;
    char text[JOURNAL_TEXT_BYTES_MAX];
};

/* It must start zeroed. */
struct journal {
    uint64_t entry_count; /* The number of entries ever added. */
    struct journal_entry entries[JOURNAL_ENTRIES_MAX];
};

/* Notes how a survey of the cluster differs from the one before, which is NULL for the first. */
void journal_compare(struct journal *journal, const struct console_survey *before,
                     const struct console_survey *now);
/* Returns an array of the entries, the newest first. */
struct json journal_describe(const struct journal *journal, struct arena *arena);

#endif
