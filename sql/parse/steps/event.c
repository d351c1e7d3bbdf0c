/* steps/event.c: parses the clauses between the name and the body of a scheduled event.
 *
 *     ON SCHEDULE {AT a | EVERY a unit [STARTS b] [ENDS c]}
 *     [ON COMPLETION [NOT] PRESERVE] [ENABLE | DISABLE [ON REPLICA]] [COMMENT 'd'] DO body
 *
 * In ALTER EVENT, each clause is optional and RENAME TO is allowed too, but at least one clause
 * must be present.
 */
#include "sql/parse/steps/steps.h"

/* The keywords that can end a time expression in the schedule. */
static const char *const until_clause[] = {"ON",      "STARTS", "ENDS",   "ENABLE", "DISABLE",
                                           "COMMENT", "DO",     "RENAME", NULL};

/* Fills `names` with the names of all interval units, followed by NULL. */
static void unit_names(const char *names[AST_UNIT_YEAR_MONTH + 2]) {
    for (int unit = 0; unit <= AST_UNIT_YEAR_MONTH; unit++)
        names[unit] = ast_unit_name((enum ast_interval_unit)unit);
    names[AST_UNIT_YEAR_MONTH + 1] = NULL;
}

static void take_unit(struct steps_parser *r, const char *const *names) {
    for (int unit = 0; names[unit] != NULL; unit++) {
        if (!steps_take(r, names[unit])) continue;
        r->routine->schedule.unit = (enum ast_interval_unit)unit;
        return;
    }
    steps_syntax_error(r);
}

static void take_every(struct steps_parser *r) {
    struct ast_schedule *schedule = &r->routine->schedule;
    const char *names[AST_UNIT_YEAR_MONTH + 2];
    unit_names(names);
    schedule->time = AST_EVENT_EVERY;
    schedule->at = steps_expression(r, names).expr;
    take_unit(r, names);
    if (steps_take(r, "STARTS")) schedule->starts = steps_expression(r, until_clause).expr;
    if (steps_take(r, "ENDS")) schedule->ends = steps_expression(r, until_clause).expr;
}

static void take_schedule(struct steps_parser *r) {
    struct ast_schedule *schedule = &r->routine->schedule;
    const uint8_t *start = r->token.data;
    if (steps_take(r, "EVERY")) {
        take_every(r);
    } else {
        steps_expect(r, "AT");
        schedule->time = AST_EVENT_AT;
        schedule->at = steps_expression(r, until_clause).expr;
    }
    schedule->source = slice_of(start, (size_t)(r->token.data - start));
}

static void take_completion(struct steps_parser *r) {
    bool drops = steps_take(r, "NOT");
    steps_expect(r, "PRESERVE");
    r->routine->schedule.completion = drops ? AST_COMPLETION_DROP : AST_COMPLETION_PRESERVE;
}

static bool take_status(struct steps_parser *r) {
    struct ast_schedule *schedule = &r->routine->schedule;
    if (steps_take(r, "ENABLE")) {
        schedule->status = AST_EVENT_ENABLED;
        return true;
    }
    if (!steps_take(r, "DISABLE")) return false;
    schedule->status = AST_EVENT_DISABLED;
    if (!steps_take(r, "ON")) return true;
    schedule->status = AST_EVENT_DISABLED_ON_REPLICA;
    if (!steps_take(r, "SLAVE")) steps_expect(r, "REPLICA");
    return true;
}

static bool take_comment(struct steps_parser *r) {
    if (!steps_take(r, "COMMENT")) return false;
    r->routine->comment = steps_take_text(r);
    r->routine->has_comment = true;
    return true;
}

void steps_event_create(struct steps_parser *r) {
    steps_expect(r, "ON");
    steps_expect(r, "SCHEDULE");
    take_schedule(r);
    if (steps_take(r, "ON")) {
        steps_expect(r, "COMPLETION");
        take_completion(r);
    }
    take_status(r);
    take_comment(r);
    steps_expect(r, "DO");
}

bool steps_event_alter(struct steps_parser *r) {
    struct ast_schedule *schedule = &r->routine->schedule;
    bool has_any = false, is_on = steps_take(r, "ON");
    if (is_on && steps_take(r, "SCHEDULE")) {
        has_any = true;
        take_schedule(r);
        is_on = steps_take(r, "ON");
    }
    if (is_on) {
        has_any = true;
        steps_expect(r, "COMPLETION");
        take_completion(r);
    }
    if (steps_take(r, "RENAME")) {
        has_any = true;
        steps_expect(r, "TO");
        schedule->new_name = steps_take_object(r);
    }
    if (take_status(r)) has_any = true;
    if (take_comment(r)) has_any = true;
    if (steps_take(r, "DO")) return true;
    if (!has_any) steps_syntax_error(r);
    steps_take_end(r);
    return false;
}
