/* member.c: the part of a registration that all roles fill in alike. */
#include "wire/member.h"

#include "base/version.h"
#include "row/text/collation.h"

void register_describe_program(struct register_node *request, uint8_t level_max) {
    struct format_range range = format_range_running(level_max);
    request->release = SLICE_LITERAL(TESSERA_VERSION);
    request->level_lowest = range.lowest;
    request->level_highest = range.highest;
    request->weights_version = COLLATION_WEIGHTS_VERSION;
}
