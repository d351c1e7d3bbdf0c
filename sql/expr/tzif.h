/* tzif.h: the contents of a time zone's file (RFC 8536), as the time zone tables list them.
 * timezone.c has the parser, and timezone.h the conversions. */
#ifndef SQL_EXPR_TZIF_H
#define SQL_EXPR_TZIF_H

#include "base/bytes.h"
#include "base/status.h"

/* The parts of a file. They borrow its bytes. */
struct tzif {
    uint32_t transition_count, type_count;
    struct slice type_ids; /* One byte for each transition names the type that begins with it. */
    struct slice times, types, names, footer;
};
/* A kind of local time, such as a zone's summer time. */
struct tzif_type {
    int32_t offset_s; /* east of UTC */
    bool is_daylight_saving;
    struct slice abbreviation;
};

/* Returns STATUS_CORRUPT unless the bytes are a file of version 2 or later. */
MUST_USE enum status tzif_open(struct slice bytes, struct tzif *out);
/* Returns the instant of a transition in seconds since 1970. */
int64_t tzif_time(const struct tzif *tzif, uint32_t transition);
struct tzif_type tzif_type(const struct tzif *tzif, uint32_t type_id);

#endif
