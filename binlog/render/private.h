/* private.h: the prepared definition of a table, and the images of its rows. */
#ifndef BINLOG_RENDER_PRIVATE_H
#define BINLOG_RENDER_PRIVATE_H

#include "binlog/format/hidden.h"
#include "binlog/render/render.h"

struct render_table {
    const struct table_definition *definition;
    const struct row_layout *layout;
    struct binlog_table map;
    struct slice map_body; /* the Table_map event without its header and checksum */
    struct hidden_columns hidden;
    const bool *is_unique; /* for each column, also a hidden one: it is in a UNIQUE index */
};

/* What a change means to a consumer. */
enum rendered_change_kind {
    CHANGE_NONE, /* No column that the binlog has changes. */
    CHANGE_DELETE,
    CHANGE_UPDATE,
    CHANGE_UNIQUE_UPDATE, /* an update that changes a unique key */
    CHANGE_REPLACE,       /* an update that is written as a delete and an insert (RENDER-2) */
    CHANGE_INSERT,
};
/* Returns the kind of a verified change. */
enum rendered_change_kind change_kind(const struct render_change *change, struct arena *scratch);
/* Verifies the rows of a change, and returns CORRUPT or gives its kind. */
MUST_USE enum status change_classify(const struct render_change *change, struct arena *scratch,
                                     enum rendered_change_kind *kind_out);

struct image {
    struct slice columns; /* the bitmap of the columns that it has */
    const struct value *values;
};
/* These two read a verified change. */
struct image image_before(const struct render_change *change, struct arena *scratch);
struct image image_after(const struct render_change *change, struct arena *scratch);

#endif
