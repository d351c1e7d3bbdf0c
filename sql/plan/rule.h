/* sql/plan/rule.h: the planner's named optimizations, each of which can be switched off.
 *
 * A statement must return the same rows with and without a rule, which
 * tests/live/generators/planner_rules.py checks on generated queries.
 *
 * A rule that MySQL also has keeps its MySQL name and is switched in optimizer_switch. The others
 * are in tessera_switch, because people copy optimizer_switch between servers and MySQL refuses
 * names that it does not know. EXPLAIN FORMAT=TREE lists the rules that fired. To add one, see
 * docs/internals/adding-a-planner-rule.md.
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
static_assert(RULE_COUNT <= 64, "a set of rules is a uint64_t");

const char *rule_name(enum plan_rule rule);
/* Parses a switch of the form "name=on,name=off,.." and returns the rules that are off, as bits of
 * enum plan_rule. Unknown names are ignored. */
uint64_t rules_off_in(struct slice text);

#endif
