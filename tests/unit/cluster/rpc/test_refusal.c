/* test_refusal.c: checks the classification of refusals against docs/internals/protocol/. */
#include <criterion/criterion.h>

#include "base/bytes.h"
#include "cluster/rpc/refusal.h"

static const enum status not_taken[] = {STATUS_BUSY, STATUS_WRONG_PRIMARY, STATUS_OLD_TERM,
                                        STATUS_UNAVAILABLE};
static const enum status of_statement[] = {STATUS_DUPLICATE, STATUS_LOCK_TIMEOUT, STATUS_NOT_FOUND,
                                           STATUS_FULL, STATUS_OLD_SCHEMA};

/* These statuses mean that the shard has not executed the request, so a retry still counts as the
 * transaction's first request to that shard (X1, X8). */
Test(refusal, a_node_that_is_not_primary_has_not_accepted_the_request) {
    for (size_t i = 0; i < ARRAY_COUNT(not_taken); i++) {
        cr_assert_not(refusal_is_taken(not_taken[i]), "%s", status_name(not_taken[i]));
        cr_assert(refusal_is_beyond_statement(not_taken[i]));
    }
}

/* A failed statement undoes itself and nothing else (X9). */
Test(refusal, a_statement_error_keeps_the_transaction_open) {
    for (size_t i = 0; i < ARRAY_COUNT(of_statement); i++) {
        cr_assert(refusal_is_taken(of_statement[i]), "%s", status_name(of_statement[i]));
        cr_assert_not(refusal_is_beyond_statement(of_statement[i]));
        cr_assert_not(refusal_leaves_doubt(of_statement[i]));
    }
    cr_assert_eq(refusal_of(STATUS_OLD_SCHEMA), REFUSAL_PLAN_AGAIN);
}

/* A refusal does not prove that a commit has aborted, even if the term has changed (X7). A deadlock
 * is the exception, because it is detected before anything is logged. */
Test(refusal, a_commit_may_have_succeeded_whatever_the_reply) {
    for (size_t i = 0; i < ARRAY_COUNT(not_taken); i++)
        cr_assert(refusal_leaves_doubt(not_taken[i]), "%s", status_name(not_taken[i]));
    cr_assert(refusal_leaves_doubt(STATUS_ABORTED) && refusal_leaves_doubt(STATUS_WRONG_ORDER));
    cr_assert_not(refusal_leaves_doubt(STATUS_DEADLOCK));
}

/* A shard checks that it owns the buckets before it executes or commits anything (E3). */
Test(refusal, a_request_for_moved_buckets_has_had_no_effect) {
    cr_assert_not(refusal_is_taken(STATUS_OLD_MAP));
    cr_assert_not(refusal_is_beyond_statement(STATUS_OLD_MAP));
    cr_assert_not(refusal_leaves_doubt(STATUS_OLD_MAP));
}

Test(refusal, unknown_statuses_are_statement_errors) {
    cr_assert_eq(refusal_of((enum status)200), REFUSAL_OF_REQUEST);
}
