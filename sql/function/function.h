/* sql/function/function.h: the registry of built-in scalar, aggregate and window functions.
 *
 * Each source file in this folder defines the functions of one subject and exports them as a list.
 * sql/expr/function.h defines struct function and explains how the binder uses it.
 * docs/internals/adding-a-function.md shows how to add one.
 *
 *   (FUNCTION-3) Every list is sorted by name in ascending byte order, because it is searched by
 *       bisection. No name occurs in two lists.
 *
 * Names are case-insensitive. An alias, such as LCASE for LOWER, has its own entry.
 */
#ifndef SQL_FUNCTION_FUNCTION_H
#define SQL_FUNCTION_FUNCTION_H

#include "sql/expr/function.h"

/* Returns the built-in function with this name, or NULL.
 *
 * The binder (sql/bind/call.c) translates special syntax into ordinary calls with the names and
 * arguments below. A `unit` is a BIGINT constant that holds an enum interval_unit.
 *
 *     call                               syntax
 *     DATE_ADD(date, amount, unit)       date + INTERVAL amount unit; likewise DATE_SUB
 *     ADDDATE(date, days)                as written; likewise SUBDATE
 *     TIMESTAMPADD(unit, amount, date)   as written; likewise TIMESTAMPDIFF(unit, from, to)
 *     EXTRACT(unit, date)                EXTRACT(unit FROM date)
 *     GET_FORMAT('DATE', name)           GET_FORMAT(DATE, name)
 *     TRIM(string, part), LTRIM, RTRIM   TRIM(BOTH part FROM string), LEADING, TRAILING
 *     LOCATE(part, string)               POSITION(part IN string)
 *     REGEXP_LIKE(string, pattern)       string REGEXP pattern
 *     SOUNDEX(a) = SOUNDEX(b)            a SOUNDS LIKE b
 *     CONCAT(a, b)                       a || b, under PIPES_AS_CONCAT
 *     CHAR(n, ...) inside a conversion   CHAR(n, ... USING charset)
 *     JSON_EXTRACT(document, path)       document->path
 *     JSON_UNQUOTE(JSON_EXTRACT(...))    document->>path
 *     MEMBER OF(value, array)            value MEMBER OF(array)
 *
 * The binder numbers the RAND(n) calls of a statement in expr->operation, so that each call has its
 * own generator state.
 */
const struct function *function_find(struct slice name);
/* These return a field of the function with this name, or 0 if there is no such function. */
enum builtin function_id_of(struct slice name);
uint8_t function_format_level(struct slice name);

/* Returns the registered list with this index, or NULL after the last. Tests use it to visit all
 * functions. A new list must be added to `lists` in function.c. */
const struct function_list *function_list_at(size_t index);
extern const struct function_list function_strings, function_numbers, function_times,
    function_control, function_digests, function_information, function_aggregates, function_windows,
    function_searches, function_encoding, function_clocks, function_date_arithmetic,
    function_formats, function_zones, function_regexps, function_networks, function_json,
    function_json_changes, function_json_merges, function_json_schema, function_json_searches,
    function_json_texts, function_json_value, function_compress, function_monitoring,
    function_gtids, function_spatial_formats, function_spatial_measures, function_spatial_parts,
    function_spatial_casts, function_spatial_geohashes, function_spatial_lines,
    function_spatial_operators, function_xml, function_vectors;

/* MySQL 8.4 and release 0.9 lack the vector functions, and their users have stored functions with
 * these names. So a call means the stored function unless the built-in one takes its arguments. It
 * never does otherwise, because CREATE FUNCTION could then capture the calls of other accounts. */
bool function_is_of_vectors(const struct function *function);
bool function_vector_takes(const struct function *function, struct expr *const *args,
                           uint32_t count);

/* Returns whether the function is a predicate that is never true of two geometries whose bounding
 * boxes are apart. */
bool function_needs_contact(const struct function *function);

/* A cache of compiled regular expressions for one execution of a statement. It holds the patterns
 * that are the same for all rows. regexps_close must be called, because ICU allocates outside the
 * arena. */
struct regexps;
struct regexps *regexps_open(struct arena *arena);
void regexps_close(struct regexps *regexps);

#endif
