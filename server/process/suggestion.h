/* server/process/suggestion.h: finds the word that a user probably meant to type. */
#ifndef SERVER_PROCESS_SUGGESTION_H
#define SERVER_PROCESS_SUGGESTION_H

#include "base/bytes.h"

struct suggestion {
    struct slice typed;
    const char *best; /* The most similar word so far, or NULL if none is similar enough. */
    size_t distance;  /* A word must be closer than this to become `best`. */
};

struct suggestion suggestion_open(struct slice typed);
/* Considers one valid word, which must outlive the suggestion. The first of equals wins. */
void suggestion_offer(struct suggestion *suggestion, const char *word);

#endif
