/* sql/plan/rule.h: the names of what the planner does beyond the text, so that each can be left
 * out: the same statement has the same rows with and without it
 * (tests/live/generators/planner_rules.py).
 *
 * A rule that MySQL has too is called as in its optimizer_switch and is switched there; others are
 * in tessera_switch, since MySQL refuses a name that it does not know. EXPLAIN FORMAT=TREE names
 * those that fired.
 */
#ifndef SQL_PLAN_RULE_H
#define SQL_PLAN_RULE_H

#include "base/bytes.h"

#define R(rule, name) RULE_##rule,
enum plan_rule {
#include "sql/plan/rule.def"
    RULE_COUNT
};
#undef R
static_assert(RULE_COUNT <= 64, "a rule is a bit");

const char *rule_name(enum plan_rule rule);
/* Bits of the rules that a switch, "name=on,name=off,..", has off. */
uint64_t rules_off_in(struct slice text);

#endif
