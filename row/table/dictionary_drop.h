/* row/table/dictionary_drop.h: the key by which FLASHBACK DATABASE finds its restore point (H5). */
#ifndef ROW_TABLE_DICTIONARY_DROP_H
#define ROW_TABLE_DICTIONARY_DROP_H

#include "base/bytes.h"

/* The value has the u32 version of the last DROP DATABASE, and the database's name. A restore point
 * precedes each write of it, so its past values lead from each such drop to the one before. */
#define DICTIONARY_KEY_LAST_DROP SLICE_LITERAL("dropped")

#endif
