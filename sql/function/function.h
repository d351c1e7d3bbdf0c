/* sql/function/function.h: the functions that SQL can call by name: scalar, aggregate, window.
 *
 * What a function is, and how the binder works with it, is in sql/expr/function.h. Each file of
 * this room has a list of some.
 *
 *   (FUNCTION-3) Every list is ascending by name, and no name is in two lists.
 *   - Names compare without regard to case. Aliases (SUBSTR, LCASE) are entries of their own.
 */
#ifndef SQL_FUNCTION_FUNCTION_H
#define SQL_FUNCTION_FUNCTION_H

#include "sql/expr/function.h"

/* What has a syntax of its own is called by these names, with these args (bind/call.c); a unit is a
 * BIGINT constant, enum interval_unit:
 *
 *   DATE_ADD(date, amount, unit)       d + INTERVAL a u, ADDDATE ..; DATE_SUB likewise
 *   ADDDATE(date, days)                SUBDATE(date, days)
 *   TIMESTAMPADD(unit, amount, date)   TIMESTAMPDIFF(unit, from, to)
 *   EXTRACT(unit, date)                GET_FORMAT('DATE', name)
 *   TRIM(text), LTRIM(text), RTRIM(text), each also with (text, what)
 *   LOCATE(what, text)                 POSITION(what IN text)
 *   REGEXP_LIKE(text, pattern)         REGEXP
 *   SOUNDEX(text)                      SOUNDS LIKE
 *   CONCAT(a, ..)                      || with PIPES_AS_CONCAT
 *   CHAR(n, ..)                        CHAR(.. USING x): then converted
 *   JSON_EXTRACT(doc, path)            ->
 *   MEMBER OF(value, array)            value MEMBER OF(array)
 *   JSON_UNQUOTE(json)                 ->>
 *   WEIGHT_STRING(text)
 *
 * The eval of RAND(n) finds its state by expr->operation, which the binder numbers.
 *
 * NULL when there is none: 1305. */
const struct function *function_find(struct slice name);

/* A new list gets its line in function.c (FUNCTION-3). NULL past the last; for tests. */
const struct function_list *function_list_at(size_t index);
extern const struct function_list function_strings, function_numbers, function_times,
    function_control, function_digests, function_facts, function_aggregates, function_windows,
    function_searches, function_codes, function_clocks, function_shifts, function_formats,
    function_zones, function_regexps, function_networks, function_json, function_json_changes,
    function_json_merges, function_json_schema, function_json_searches, function_json_texts,
    function_json_value, function_packs, function_servers, function_spatial_formats,
    function_spatial_measures, function_spatial_parts;

/* Compiled regular expressions of one execution, for those whose pattern is the same for all
 * rows. */
struct regexps;
struct regexps *regexps_open(struct arena *arena);
void regexps_close(struct regexps *regexps);

#endif
