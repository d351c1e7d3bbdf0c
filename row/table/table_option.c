/* table_option.c: copies and compares the options of table definitions. */
#include "row/table/table_option.h"

#include "row/table/table.h"

#define COPY_VALUE(type, member) to->member = from->member;
#define INHERIT(NAME, bit, name, traits, VALUES)                                                   \
    if ((trait & (traits)) != 0 && (from->options & TABLE_##NAME) != 0) {                          \
        to->options |= TABLE_##NAME;                                                               \
        VALUES(COPY_VALUE)                                                                         \
    }
void table_option_inherit(struct table_definition *to, const struct table_definition *from,
                          enum table_option_trait trait) {
    TABLE_OPTIONS(INHERIT)
}

#define OR_DIFFERS(type, member) || a->member != b->member
#define RETURN_IF_DIFFERENT(NAME, bit, name, traits, VALUES)                                       \
    if ((trait & (traits)) != 0 && (in_either & TABLE_##NAME) != 0) {                              \
        if ((in_both & TABLE_##NAME) == 0 VALUES(OR_DIFFERS)) return name;                         \
    }
const char *table_option_difference(const struct table_definition *a,
                                    const struct table_definition *b,
                                    enum table_option_trait trait) {
    const uint32_t in_either = a->options | b->options, in_both = a->options & b->options;
    TABLE_OPTIONS(RETURN_IF_DIFFERENT)
    return NULL;
}
