/* track.c: reports the transaction's state to clients that set session_track_transaction_info.
 *
 * With STATE, a reply carries eight letters whenever they have changed. CHARACTERISTICS adds the
 * statements that would start an equivalent transaction. A letter is '_' if it does not apply, and
 * the positions that are not listed here are always '_':
 *
 *     0  T or I  an explicit or implicit transaction is open
 *     2  R       it has read a table
 *     4  W       it has written a table
 *     6  S       it has sent a result set
 *     7  L       the session holds table locks
 */
#include "sql/query/answer.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"

#include "base/grow.h"
#define STATE_LETTERS 8

struct tracking {
    char letters[STATE_LETTERS]; /* The state that the client last received. */
    /* The length of the CHARACTERISTICS text that the client last received. */
    size_t characteristics;
};

void tracking_open(struct session *session) {
    session->tracking = arena_new(&session->state_arena, struct tracking);
    memset(session->tracking->letters, '_', STATE_LETTERS);
}

static void state_letters(const struct session *session, char *letters) {
    const struct transaction *transaction = session->transaction;
    memset(letters, '_', STATE_LETTERS);
    bool is_open = transaction->is_explicit && !transaction->is_autocommit;
    if (table_lock_is_held(session)) letters[7] = 'L';
    if (!is_open) return;
    letters[0] = transaction->is_begun ? 'T' : 'I';
    if (transaction->has_read) letters[2] = 'R';
    if (transaction->has_written) letters[4] = 'W';
    if (transaction->has_sent_rows) letters[6] = 'S';
}

static struct slice characteristics(struct session *session) {
    static const char *const levels[] = {[AST_READ_UNCOMMITTED] = "READ UNCOMMITTED",
                                         [AST_READ_COMMITTED] = "READ COMMITTED",
                                         [AST_REPEATABLE_READ] = "REPEATABLE READ",
                                         [AST_SERIALIZABLE] = "SERIALIZABLE"};
    const struct transaction *transaction = session->transaction;
    struct buffer out = buffer_of(session->frame->arena);
    if (transaction->next_isolation != AST_ISOLATION_UNSET)
        buffer_printf(&out, "SET TRANSACTION ISOLATION LEVEL %s; ",
                      levels[transaction->next_isolation]);
    const char *access = transaction->next_access == AST_ACCESS_UNSET ? ""
                         : transaction->next_access == AST_READ_ONLY  ? " READ ONLY"
                                                                      : " READ WRITE";
    if (transaction->is_begun)
        buffer_printf(&out, "START TRANSACTION%s;",
                      transaction->is_read_only ? " READ ONLY" : access);
    else if (transaction->next_access != AST_ACCESS_UNSET)
        buffer_printf(&out, "SET TRANSACTION%s;", access);
    struct slice text = buffer_slice(&out);
    if (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    return text;
}

void track_transaction(struct session *session) {
    char letters[STATE_LETTERS];
    struct tracking *tracking = session->tracking;
    const char *before = tracking->letters;
    uint8_t what = session->settings->tracks_transaction;
    if (what == TRACK_TRANSACTION_OFF) return;
    state_letters(session, letters);
    bool is_new = memcmp(letters, before, STATE_LETTERS) != 0;
    bool is_other = is_new && letters[0] != before[0];
    if (what == TRACK_TRANSACTION_CHARACTERISTICS) {
        struct slice text = characteristics(session);
        if (is_other || text.size != tracking->characteristics)
            answer_track(session, 4, SLICE_EMPTY, text);
        tracking->characteristics = text.size;
    }
    if (!is_new) return;
    answer_track(session, 5, SLICE_EMPTY, slice_of(letters, STATE_LETTERS));
    memcpy(tracking->letters, letters, STATE_LETTERS);
    if (is_other) answer_track_state(session);
}
