/* object_name.h: names of dictionary objects that the controller and the SQL daemons both use. */
#ifndef ROW_TABLE_OBJECT_NAME_H
#define ROW_TABLE_OBJECT_NAME_H

#include "base/bytes.h"

/* A view's dictionary object is named by this prefix and the name of the view. */
#define VIEW_PREFIX SLICE_LITERAL("view/")

/* Returns whether the dictionary object with this name is a view, and if so the view's name. */
static inline bool object_is_view(struct slice object, struct slice *view_out) {
    size_t size = MIN(VIEW_PREFIX.size, object.size);
    *view_out = slice_part(object, size, object.size);
    return slice_equal(slice_part(object, 0, size), VIEW_PREFIX);
}

#endif
