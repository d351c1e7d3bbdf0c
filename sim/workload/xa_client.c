/* xa_client.c: the XA workload and its checkers. The invariants are in xa_client.h. */
#include "sim/workload/xa_client.h"

#include "cluster/xa.h"
#include "sim/workload/order_client.h"

#define PAUSE_US_MAX  20000
#define PURSE_ROWS    64
#define LINGER_US_MAX 1500000
#define LINGERING_MAX 12
#define RECENT_COUNT  24
/* The least that the workload's database and its two tables count against their owner's dictionary
 * quota, at 512 bytes each. */
#define OWNED_BYTES_MIN 1536

static struct xa_client *xa_client_of(struct sql_client *sql_client) {
    return CONTAINER_OF(sql_client, struct xa_client, sql_client);
}

static struct history *history_of(const struct xa_client *client) {
    return client->sql_client.options.common.history;
}

static void note_ended(struct xa_history *history, struct xa_branch *branch) {
    if (branch->ended_tick == 0) branch->ended_tick = ++history->tick;
}

static bool branch_is_pending(const struct xa_branch *branch) {
    return branch->prepared_tick != 0 && branch->ended_tick == 0;
}

/* Records the outcome of a branch, and reports a violation if a client has seen the opposite
 * outcome (XA-CLIENT-2). */
static void note_outcome(struct xa_client *client, uint32_t number, enum history_outcome outcome) {
    struct xa_branch *branch = &client->history->branches[number];
    if (branch->outcome != HISTORY_NONE && branch->outcome != outcome)
        history_violation(history_of(client),
                          outcome == HISTORY_COMMITTED ? FOUND_GHOST : FOUND_LOST,
                          "xa: branch %u is both committed and rolled back", number);
    branch->outcome = outcome;
}

/* ---- The transaction manager ---- */

/* Checks that an ended branch has released the lock on its journal row (XA-CLIENT-3). No other
 * client locks that row exclusively, so a conflict can only come from the branch. */
static void check_unlocked(struct xa_client *client, uint32_t number) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(&answer, "SELECT branch FROM journal WHERE branch = %u FOR SHARE NOWAIT", number);
    if (answer.error == ER_LOCK_NOWAIT)
        history_violation(history_of(client), FOUND_REST,
                          "xa: branch %u has ended, and its row is still locked", number);
}

static void decide(struct xa_client *client, uint32_t number) {
    struct xa_branch *branch = &client->history->branches[number];
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool commits = random_chance(&client->sql_client.random, 0.75);
    bool was_prepared = branch->prepared_tick != 0;
    uint64_t since_us = client->sql_client.waiter.now_us;
    branch->is_commit_sent |= commits;
    branch->is_rollback_sent |= !commits;
    (void)sql_run(&answer, "XA %s '%u', '', %u", commits ? "COMMIT" : "ROLLBACK", number, number);
    if (answer.error == ER_XA_RBROLLBACK) note_outcome(client, number, HISTORY_ABSENT);
    if (answer.error == ER_XAER_NOTA && was_prepared) note_ended(client->history, branch);
    if (answer.error != 0) return;
    note_outcome(client, number, commits ? HISTORY_COMMITTED : HISTORY_ABSENT);
    note_ended(client->history, branch);
    client->history->decided_count++;
    /* XA COMMIT and XA ROLLBACK stop waiting for an unreachable participant after a timeout. That
     * participant may then still hold its locks. */
    bool is_timely = client->sql_client.waiter.now_us - since_us < BRANCH_COMPLETE_TIMEOUT_US;
    if (was_prepared && is_timely) check_unlocked(client, number);
}

static void note_returned_branch(struct sql_client *sql_client, const int64_t *numbers) {
    struct xa_client *client = xa_client_of(sql_client);
    if (numbers[0] >= ORDER_BRANCH_FIRST) return;
    if (numbers[0] < 0 || numbers[0] >= client->history->branch_count)
        history_violation(history_of(client), FOUND_GHOST, "xa: branch %ld was never started",
                          (long)numbers[0]);
    else
        client->is_listed[numbers[0]] = true;
}

/* Runs a statement whose first column holds branch numbers, and marks those in `is_listed`. */
static bool list_branches(struct xa_client *client, const char *statement) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    answer.visit = note_returned_branch;
    memset(client->is_listed, 0, sizeof client->is_listed);
    return sql_run(&answer, "%s", statement);
}

/* Runs XA RECOVER and compares its result with the history (XA-CLIENT-4). Returns false if the
 * statement failed. */
static bool recover(struct xa_client *client) {
    struct xa_history *history = client->history;
    uint64_t begin_tick = ++history->tick;
    if (!list_branches(client, "XA RECOVER")) return false;
    for (uint32_t number = 0; number < history->branch_count; number++) {
        struct xa_branch *branch = &history->branches[number];
        if (client->is_listed[number]) {
            if (branch->ended_tick != 0 && branch->ended_tick < begin_tick)
                history_violation(history_of(client), FOUND_GHOST,
                                  "xa: branch %u had ended and is prepared again", number);
        } else if (branch->prepared_tick != 0 && branch->prepared_tick < begin_tick) {
            if (!branch->is_commit_sent && !branch->is_rollback_sent)
                history_violation(history_of(client), FOUND_LOST,
                                  "xa: XA RECOVER omits the prepared branch %u", number);
            note_ended(history, branch);
        }
    }
    return true;
}

/* Commits or rolls back the prepared branches that are due. Sometimes it runs XA RECOVER first,
 * which also finds branches whose XA PREPARE reply was lost. It always does so while the branches
 * must drain. Two managers may decide the same branch at the same time, and in opposite ways. */
static void manage(struct xa_client *client) {
    const struct xa_history *history = client->history;
    bool wants_list =
        random_chance(&client->sql_client.random, 0.05) || history_of(client)->drains_branches;
    bool has_list = wants_list && recover(client);
    for (uint32_t number = 0; number < history->branch_count; number++) {
        const struct xa_branch *branch = &history->branches[number];
        bool is_open = has_list ? client->is_listed[number] : branch_is_pending(branch);
        if (!is_open || branch->decide_at_us > client->sql_client.waiter.now_us) continue;
        if (random_chance(&client->sql_client.random, 0.7)) decide(client, number);
    }
}

/* ---- The application ---- */

static bool move_money(struct sql_client_answer *answer, uint32_t row, int amount) {
    return sql_run(answer, "UPDATE purse SET money = money + %d, moves = moves + 1 WHERE id = %u",
                   amount, row);
}

/* Begins the branch with a write that a rollback to a savepoint undoes, so that the branch must
 * lock its name again (X13). If the write stayed, the sum of the money would change. */
static bool make_false_start(struct sql_client_answer *answer, uint32_t row) {
    return sql_run(answer, "SAVEPOINT start") &&
           sql_run(answer, "SELECT id FROM purse WHERE id = %u FOR UPDATE NOWAIT", row) &&
           move_money(answer, row, 1) && sql_run(answer, "ROLLBACK TO start");
}

static uint64_t draw_linger_us(struct xa_client *client) {
    const struct xa_history *history = client->history;
    uint32_t pending_count = 0;
    for (uint32_t number = 0; number < history->branch_count; number++)
        pending_count += branch_is_pending(&history->branches[number]);
    if (pending_count >= LINGERING_MAX || random_chance(&client->sql_client.random, 0.4)) return 0;
    return random_below(&client->sql_client.random, LINGER_US_MAX);
}

static void prepare_branch(struct xa_client *client) {
    struct xa_history *history = client->history;
    struct random *random = &client->sql_client.random;
    if (history->branch_count == XA_BRANCHES_MAX || history_of(client)->drains_branches) return;
    uint32_t number = history->branch_count++;
    struct xa_branch *branch = &history->branches[number];
    uint32_t row = branch->first_row = 2 * (uint32_t)random_below(random, PURSE_ROWS / 2);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int amount = (int)random_range(random, 1, 20);
    branch->decide_at_us = client->sql_client.waiter.now_us + draw_linger_us(client);
    if (!sql_run(&answer, "XA START '%u', '', %u", number, number)) return;
    bool is_whole = (number % 4 != 3 || make_false_start(&answer, row)) &&
                    sql_run(&answer, "SELECT id FROM purse WHERE id = %u FOR UPDATE NOWAIT", row) &&
                    move_money(&answer, row, -amount) && move_money(&answer, row + 1, amount) &&
                    sql_run(&answer, "INSERT INTO journal VALUES (%u)", number);
    is_whole = sql_run(&answer, "XA END '%u', '', %u", number, number) && is_whole;
    if (!is_whole) {
        (void)sql_run(&answer, "XA ROLLBACK '%u', '', %u", number, number);
    } else if (sql_run(&answer, "XA PREPARE '%u', '', %u", number, number)) {
        branch->prepared_tick = ++history->tick;
    } else if (answer.error == ER_XA_RBROLLBACK) {
        note_outcome(client, number, HISTORY_ABSENT);
    }
}

/* ---- The reader ---- */

struct purse_sums {
    int64_t money, moves;
};

static bool sum_purse(struct sql_client_answer *answer, struct purse_sums *sums_out) {
    if (!sql_run(answer,
                 "SELECT CAST(SUM(money) AS SIGNED), CAST(SUM(moves) AS SIGNED) FROM purse"))
        return false;
    *sums_out = (struct purse_sums){answer->numbers[0], answer->numbers[1]};
    return true;
}

/* Checks that a snapshot includes each branch entirely or not at all, and that it is repeatable
 * (XA-CLIENT-1). */
static void check_snapshot(struct xa_client *client) {
    struct history *verdict = history_of(client);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct purse_sums first, second;
    bool is_read = sql_run(&answer, "BEGIN") && sum_purse(&answer, &first) &&
                   sql_run(&answer, "SELECT COUNT(*) FROM journal");
    if (is_read && (first.money != 0 || first.moves != 2 * answer.numbers[0]))
        history_violation(verdict, FOUND_SNAPSHOT,
                          "xa: a snapshot has %ld branches, %ld moves and a sum of %ld",
                          (long)answer.numbers[0], (long)first.moves, (long)first.money);
    if (is_read && sum_purse(&answer, &second) && second.moves != first.moves)
        history_violation(verdict, FOUND_SNAPSHOT, "xa: a snapshot has %ld moves, then %ld",
                          (long)first.moves, (long)second.moves);
    verdict->snapshots += is_read;
    sql_roll_back(&answer);
}

/* Checks whether a branch may be visible or invisible to a read (XA-CLIENT-2). `outcome_before` is
 * the outcome that the clients knew when the read started. */
static void check_visible(struct xa_client *client, uint32_t number,
                          enum history_outcome outcome_before, uint64_t row_count) {
    const struct xa_branch *branch = &client->history->branches[number];
    if (row_count == 0 && outcome_before == HISTORY_COMMITTED)
        history_violation(history_of(client), FOUND_STALE,
                          "xa: branch %u is committed and not visible", number);
    if (row_count == 0) return;
    if (!branch->is_commit_sent)
        history_violation(history_of(client), FOUND_GHOST,
                          "xa: branch %u is visible without an XA COMMIT", number);
    /* Until XA COMMIT has returned, a power failure may undo a decision that a reader has seen. */
    bool is_audit = *client->sql_client.options.common.phase == WORKLOAD_AUDIT;
    if (history_of(client)->expects_power_failures && !is_audit) return;
    note_outcome(client, number, HISTORY_COMMITTED);
}

static void look_up_branch(struct xa_client *client) {
    const struct xa_history *history = client->history;
    if (history->branch_count == 0) return;
    uint64_t back =
        random_below(&client->sql_client.random, MIN(history->branch_count, RECENT_COUNT));
    uint32_t number = history->branch_count - 1 - (uint32_t)back;
    enum history_outcome outcome_before = history->branches[number].outcome;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "SELECT branch FROM journal WHERE branch = %u", number)) return;
    history_of(client)->reads++;
    check_visible(client, number, outcome_before, answer.row_count);
}

/* Checks that the XA branches which are being committed become visible atomically (XA-CLIENT-1). It
 * reads only their rows. A scan of all rows would also wait for other prepared branches, whose
 * outcome may be in an unreachable shard. */
static void check_branches_in_decision(struct xa_client *client) {
    const struct xa_history *history = client->history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    for (uint32_t number = 0; number < history->branch_count; number++) {
        const struct xa_branch *branch = &history->branches[number];
        if (!branch->is_commit_sent || !branch_is_pending(branch)) continue;
        if (!sql_run(&answer, "SELECT CAST(SUM(money) AS SIGNED) FROM purse WHERE id IN (%u, %u)",
                     branch->first_row, branch->first_row + 1))
            continue;
        history_of(client)->snapshots++;
        if (answer.numbers[0] != 0)
            history_violation(history_of(client), FOUND_SNAPSHOT,
                              "xa: a snapshot has half of branch %u", number);
    }
}

/* Checks that every prepared branch still belongs to the account that created it (XA-CLIENT-5). */
static void check_branch_owners(struct xa_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (sql_run(&answer, "SELECT COUNT(*) FROM information_schema.PREPARED_XA_BRANCHES "
                         "WHERE NOT USER <=> 'root'") &&
        answer.numbers[0] != 0)
        history_violation(history_of(client), FOUND_OWNER, "xa: %ld branches have lost their owner",
                          (long)answer.numbers[0]);
}

/* Checks that root is still charged for its entries in the dictionary (XA-CLIENT-5). */
static void check_entry_owners(struct xa_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    /* ACCOUNT_RESOURCE_USAGE has no row for the dictionary if the controller is unreachable, which
     * is legal, or if it has forgotten all owners, which is a bug. Creating a table gives root a
     * new entry, so the bug then shows as a charge that is too small. */
    if (!sql_run(&answer, "CREATE TABLE IF NOT EXISTS scratch (id INT PRIMARY KEY)")) return;
    if (sql_run(&answer, "SELECT CURRENT_USE FROM information_schema.ACCOUNT_RESOURCE_USAGE "
                         "WHERE RESOURCE = 'dictionary_bytes' AND USER = 'root'") &&
        answer.row_count > 0 && answer.numbers[0] < OWNED_BYTES_MIN)
        history_violation(history_of(client), FOUND_OWNER,
                          "xa: root is charged only %ld bytes of the dictionary",
                          (long)answer.numbers[0]);
}

/* ---- The client ---- */

static void make_tables(struct xa_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct buffer insert = buffer_of(&client->sql_client.arena);
    buffer_printf(&insert, "INSERT INTO purse (id) VALUES (0)");
    for (uint32_t row = 1; row < PURSE_ROWS; row++) buffer_printf(&insert, ", (%u)", row);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS xa") && sql_run(&answer, "USE xa") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS journal (branch INT PRIMARY KEY)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS purse (id INT PRIMARY KEY, "
                         "money INT NOT NULL DEFAULT 0, moves INT NOT NULL DEFAULT 0)") &&
        sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
        sql_run(&answer, "SELECT id FROM purse LIMIT 1");
    if (!is_made) return;
    client->sql_client.has_tables =
        answer.row_count > 0 || sql_run_text(&answer, buffer_slice(&insert));
}

/* Ends all remaining branches, and then compares the journal with the history. */
static void audit(struct xa_client *client) {
    struct xa_history *history = client->history;
    bool has_prepared = false;
    if (!recover(client)) return;
    for (uint32_t number = 0; number < history->branch_count; number++) {
        has_prepared |= client->is_listed[number];
        if (client->is_listed[number]) decide(client, number);
    }
    if (has_prepared || !list_branches(client, "SELECT branch FROM journal")) return;
    for (uint32_t number = 0; number < history->branch_count; number++) {
        const struct xa_branch *branch = &history->branches[number];
        bool must_be_there = branch->prepared_tick != 0 && !branch->is_rollback_sent;
        check_visible(client, number, must_be_there ? HISTORY_COMMITTED : branch->outcome,
                      client->is_listed[number]);
    }
    check_snapshot(client);
    check_entry_owners(client);
    history->is_audited = true;
}

static void xa_turn(struct sql_client *sql_client) {
    struct xa_client *client = xa_client_of(sql_client);
    const struct workload_options *options = &sql_client->options.common;
    bool audits = *options->phase == WORKLOAD_AUDIT;
    if (audits && (!options->audits || client->history->is_audited)) return;
    if (!sql_client->has_tables)
        make_tables(client);
    else if (audits)
        audit(client);
    else if (client->role == XA_MANAGER)
        manage(client);
    else if (client->role == XA_APPLICATION)
        prepare_branch(client);
    else if (client->role == XA_WATCHER)
        check_branches_in_decision(client);
    else if (random_chance(&sql_client->random, 0.1))
        check_branch_owners(client);
    else if (random_chance(&sql_client->random, 0.5))
        check_snapshot(client);
    else
        look_up_branch(client);
}

void xa_client_open(struct xa_client *client, const struct sql_client_options *options,
                    struct xa_history *history, enum xa_role role) {
    *client = (struct xa_client){.history = history, .role = role};
    sql_client_open_turns(&client->sql_client, options, xa_turn, PAUSE_US_MAX);
}
