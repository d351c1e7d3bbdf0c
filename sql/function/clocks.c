/* clocks.c: functions that return the current date or time, such as NOW, CURDATE and SYSDATE.
 *
 * NOW returns the time at which the statement began (context->now_epoch_us), so all rows see the
 * same value. SYSDATE returns the time at which the statement's fiber was last resumed. Fractional
 * seconds beyond the requested precision are truncated, because rounding could give a time in the
 * future.
 */
#include "sql/function/private.h"

#include "sql/expr/timezone.h"

static enum status resolve_clock(struct function_call *call, enum column_kind kind) {
    struct expr *expr = call->expr;
    int64_t fsp = 0;
    bool is_known = expr->arg_count == 0 || function_constant_int(expr->args[0], &fsp);
    if (!is_known || fsp < 0 || fsp > FSP_MAX) {
        return diagnostics_error(call->diagnostics, ER_TOO_BIG_PRECISION, (int)fsp,
                                 function_name_lower(expr, call->arena), (unsigned long)FSP_MAX);
    }
    function_type_temporal(call, kind, (uint8_t)fsp);
    return STATUS_OK;
}

static enum status resolve_now(struct function_call *call) {
    return resolve_clock(call, COLUMN_DATETIME);
}
static enum status resolve_time(struct function_call *call) {
    return resolve_clock(call, COLUMN_TIME);
}
static enum status resolve_date(struct function_call *call) {
    return resolve_clock(call, COLUMN_DATE);
}

static enum status clock_value(const struct expr *expr, struct eval_context *context,
                               int64_t local_us, struct value *out) {
    int64_t packed;
    enum status status = temporal_from_epoch_us(local_us, &packed);
    CHECK(status == STATUS_OK); /* The system clock is before the year 10000. */
    if (expr->type.kind == COLUMN_TIME)
        return function_time_result(expr, context, local_us % US_PER_DAY, out);
    *out = function_date_time_result(expr, packed);
    return STATUS_OK;
}

static enum status eval_local(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    return clock_value(expr, context, time_zone_from_utc(context->zone, context->now_epoch_us),
                       out);
}

static enum status eval_utc(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    return clock_value(expr, context, context->now_epoch_us, out);
}

static enum status eval_sysdate(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    return clock_value(expr, context, time_zone_from_utc(context->zone, eval_clock_us(context)),
                       out);
}

#define FACT (FUNCTION_NEVER_NULL | FUNCTION_IN_DEFAULT)

static const struct function functions[] = {
    SCALAR_FUNCTION("CURDATE", 0, 0, "", FACT, resolve_date, eval_local),
    SCALAR_FUNCTION("CURRENT_DATE", 0, 0, "", FACT, resolve_date, eval_local),
    SCALAR_FUNCTION("CURRENT_TIME", 0, 1, "s", FACT, resolve_time, eval_local),
    SCALAR_FUNCTION("CURRENT_TIMESTAMP", 0, 1, "s", FACT, resolve_now, eval_local,
                    .id = BUILTIN_NOW),
    SCALAR_FUNCTION("CURTIME", 0, 1, "s", FACT, resolve_time, eval_local),
    SCALAR_FUNCTION("LOCALTIME", 0, 1, "s", FACT, resolve_now, eval_local, .id = BUILTIN_NOW),
    SCALAR_FUNCTION("LOCALTIMESTAMP", 0, 1, "s", FACT, resolve_now, eval_local, .id = BUILTIN_NOW),
    SCALAR_FUNCTION("NOW", 0, 1, "s", FACT, resolve_now, eval_local, .id = BUILTIN_NOW),
    SCALAR_FUNCTION("SYSDATE", 0, 1, "s", FACT | FUNCTION_NOT_DETERMINISTIC, resolve_now,
                    eval_sysdate),
    SCALAR_FUNCTION("UTC_DATE", 0, 0, "", FACT, resolve_date, eval_utc),
    SCALAR_FUNCTION("UTC_TIME", 0, 1, "s", FACT, resolve_time, eval_utc),
    SCALAR_FUNCTION("UTC_TIMESTAMP", 0, 1, "s", FACT, resolve_now, eval_utc),
};
const struct function_list function_clocks = {functions, ARRAY_COUNT(functions)};
