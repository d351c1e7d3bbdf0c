/* sql/plan/verify.h: the verifier of finished plans, which the tests run on every plan. */
#ifndef SQL_PLAN_VERIFY_H
#define SQL_PLAN_VERIFY_H

#include "sql/plan/plan.h"

/* Returns NULL if the plan keeps the invariants of verify.c. Otherwise returns a description of the
 * first violation, allocated in `arena`, which must be the plan's arena. `waiter` lets the
 * verification of a large plan yield, and may be NULL. */
const char *plan_verify(const struct plan *plan, struct arena *arena, struct waiter *waiter);

#endif
