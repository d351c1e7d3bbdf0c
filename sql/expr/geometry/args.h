/* sql/expr/geometry/args.h: the arguments, results and errors of spatial functions. */
#ifndef SQL_EXPR_GEOMETRY_ARGS_H
#define SQL_EXPR_GEOMETRY_ARGS_H

#include "sql/expr/function_read.h"
#include "sql/expr/geometry/shape.h"

struct spatial_value {
    struct geometry geometry;
    struct geometry_paths paths;
    uint32_t srid;
    const struct srs *srs;              /* NULL if the SRID is unknown */
    struct prepared_geometry *prepared; /* set if the value is kept for the whole execution */
};

/* One evaluation of a spatial function. */
struct spatial_call {
    const struct expr *expr;
    struct eval_context *context;
    struct geometry_work work;
    struct function_input in;
    struct spatial_value values[2]; /* the leading arguments that are geometries */
};

struct spatial_call spatial_call_of(const struct expr *expr, struct eval_context *context);
/* Evaluates the arguments as function_read does. The shape may begin with up to two of these
 * letters:
 *     g  a geometry in a known reference system, with coordinates in its range;
 *        two such arguments must have the same SRID
 *     m  like g, but geographic coordinates are converted to degrees for measuring
 *     p  like m, but a constant is decoded once for all rows, so the caller must not change it
 *     e  like g, but a wrong byte order raises ER_GIS_DATA_WRONG_ENDIANESS (3055)
 *     k  a geometry in a known reference system
 *     a  any geometry
 */
MUST_USE enum status spatial_read_args(struct spatial_call *call, const char *shape,
                                       struct value *out);
static inline bool spatial_has_empty_arg(const struct spatial_call *call) {
    return call->values[0].paths.count == 0 || call->values[1].paths.count == 0;
}
/* These return the search tree and the bounding box of argument `arg`, which must not be empty.
 * Those of a constant `p` argument are computed once. The first returns false like shape_build. */
MUST_USE bool spatial_shape(struct spatial_call *call, uint32_t arg, struct shape *out);
struct box spatial_box(struct spatial_call *call, uint32_t arg);
/* Decodes an evaluated argument as a geometry, without checking its SRID or its coordinate range.
 */
MUST_USE enum status spatial_decode(struct spatial_call *call, const struct value *value,
                                    struct spatial_value *out);
/* Sets the SRID of the value. Raises ER_DATA_OUT_OF_RANGE (1690) or ER_SRS_NOT_FOUND (3548). */
MUST_USE enum status spatial_set_srid(struct spatial_call *call, int64_t srid,
                                      struct spatial_value *value);
/* Lists the points, lines and rings of a geometry that was just built in value->paths. Raises an
 * error if the geometry is not well formed. */
MUST_USE enum status spatial_finish(struct spatial_call *call, struct spatial_value *value);

/* Selects the errors for a longitude or latitude that is out of range. MySQL has one pair of errors
 * for a geometry that a function builds, and another for an argument. */
enum spatial_origin { SPATIAL_BUILT, SPATIAL_ARGUMENT };
/* Checks the longitudes and latitudes of a geographic value. */
MUST_USE enum status spatial_check_range(struct spatial_call *call,
                                         const struct spatial_value *value,
                                         enum spatial_origin origin);
MUST_USE enum status spatial_range_error(struct spatial_call *call, enum mysql_error number,
                                         double degrees);

/* Returns the function's name as error messages show it. */
const char *spatial_name(const struct spatial_call *call);
/* Returns STATUS_OK, or raises the error if the operation was killed or ran out of memory. */
MUST_USE enum status spatial_status(const struct spatial_call *call);
/* Raises ER_GIS_INVALID_DATA (3037), unless the operation was killed or ran out of memory, which is
 * then reported. */
MUST_USE enum status spatial_invalid(const struct spatial_call *call);
/* Raises ER_DATA_OUT_OF_RANGE (1690). */
MUST_USE enum status spatial_out_of_range(const struct spatial_call *call, const char *what);
/* Raises ER_UNEXPECTED_GEOMETRY_TYPE (3516). */
MUST_USE enum status spatial_wrong_type(const struct spatial_call *call, const char *what,
                                        uint8_t type);
/* Raises the error that the function is not implemented for the types of its first `count`
 * arguments in their kind of reference system. */
MUST_USE enum status spatial_not_implemented(const struct spatial_call *call, uint32_t count);

/* These two set the function's result. A result beyond max_allowed_packet is NULL with a warning.
 */
MUST_USE enum status spatial_set_result_bytes(struct spatial_call *call, struct slice bytes,
                                              struct value *out);
MUST_USE enum status spatial_set_result(struct spatial_call *call, const struct geometry *geometry,
                                        uint32_t srid, struct value *out);
/* Sets a result that was computed from `m` arguments, in their reference system. */
MUST_USE enum status spatial_set_result_in_degrees(struct spatial_call *call,
                                                   const struct geometry *geometry,
                                                   struct value *out);
/* Sets a measurement as the result, or fails if it is not finite. `what` names it in that error. */
MUST_USE enum status spatial_set_number(const struct spatial_call *call, double number,
                                        const char *what, struct value *out);
/* Sets a length as the result, in the unit of argument `unit_arg` if the call has that argument. */
MUST_USE enum status spatial_set_length(const struct spatial_call *call, double length,
                                        uint32_t unit_arg, struct value *out);
/* Computes ST_Collect from the first value of each row. */
MUST_USE enum status spatial_collect(struct spatial_call *call, struct value *const *rows,
                                     uint32_t count, struct value *out);
void spatial_set_type(struct function_call *call, enum geometry_type type);
/* Raises ER_WRONG_ARGUMENTS (1210) if an arithmetic or ordering operation has a spatial argument,
 * or a VECTOR. */
MUST_USE enum status spatial_refuse_args(const struct function_call *call);
/* The resolve callback of a function that returns a GEOMETRY. */
MUST_USE enum status spatial_resolve(struct function_call *call);

/* The entry of a spatial function in a function list. As in MySQL, all of them are nullable. */
#define SPATIAL_FUNCTION(name, min, max, signature, ...)                                           \
    PURE_FUNCTION(name, min, max, signature, FUNCTION_ALWAYS_NULLABLE, __VA_ARGS__)
#define SPATIAL_PREDICATE(name, args, signature, ...)                                              \
    PURE_FUNCTION(name, args, args, signature, FUNCTION_ALWAYS_NULLABLE | FUNCTION_IS_BOOLEAN,     \
                  __VA_ARGS__)

#endif
