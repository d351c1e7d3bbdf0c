/* suggestion.c: spelling suggestions by the optimal string alignment distance.
 *
 * That is the edit distance in which swapping two adjacent letters counts as one edit (Damerau, "A
 * Technique for Computer Detection and Correction of Spelling Errors", CACM 7(3), 1964).
 */
#include "server/process/suggestion.h"

#include <string.h>

enum { WORD_BYTES_MAX = 32, PREFIX_BYTES_MIN = 3 };

static size_t edit_distance(struct slice a, struct slice b) {
    size_t edits[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1]; /* Between the prefixes of these sizes. */
    for (size_t i = 0; i <= a.size; i++) edits[i][0] = i;
    for (size_t k = 0; k <= b.size; k++) edits[0][k] = k;
    for (size_t i = 1; i <= a.size; i++) {
        for (size_t k = 1; k <= b.size; k++) {
            size_t least = MIN(edits[i - 1][k], edits[i][k - 1]) + 1;
            least = MIN(least, edits[i - 1][k - 1] + (a.data[i - 1] != b.data[k - 1]));
            if (i > 1 && k > 1 && a.data[i - 1] == b.data[k - 2] && a.data[i - 2] == b.data[k - 1])
                least = MIN(least, edits[i - 2][k - 2] + 1);
            edits[i][k] = least;
        }
    }
    return edits[a.size][b.size];
}

struct suggestion suggestion_open(struct slice typed) {
    /* Two edits would turn a short word into almost any other. */
    return (struct suggestion){.typed = typed, .distance = typed.size < 5 ? 2 : 3};
}

void suggestion_offer(struct suggestion *suggestion, const char *word) {
    struct slice typed = suggestion->typed, valid = slice_of_text(word);
    if (typed.size > WORD_BYTES_MAX || valid.size > WORD_BYTES_MAX) return;
    bool is_prefix = typed.size >= PREFIX_BYTES_MIN && typed.size < valid.size &&
                     memcmp(typed.data, valid.data, typed.size) == 0;
    size_t distance = is_prefix ? 1 : edit_distance(typed, valid);
    if (distance >= suggestion->distance) return;
    suggestion->best = word;
    suggestion->distance = distance;
}
