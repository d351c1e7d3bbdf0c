/* backup_item.c: encodes and decodes the items of a backup. */
#include "row/table/backup_item.h"

#include "base/limits.h"

/* The longest key is that of an account, which has a user and a host. */
#define ITEM_KEY_BYTES_MAX (8 * IDENTIFIER_BYTES_MAX)

struct slice backup_item_encode(const struct backup_item *item, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_append_byte(&out, (uint8_t)item->kind);
    buffer_append_varint(&out, item->number);
    buffer_append_varint(&out, item->second_number);
    buffer_append_sized(&out, item->database);
    buffer_append_sized(&out, item->key);
    buffer_append_sized(&out, item->bytes);
    return buffer_slice(&out);
}

struct slice backup_item_name(enum backup_item_kind kind, struct slice key) {
    for (size_t i = 0; kind >= ITEM_VIEW && i < key.size; i++)
        if (key.data[i] == '/') return slice_part(key, i + 1, key.size);
    return key;
}

bool backup_item_decode(struct reader *reader, struct backup_item *item_out) {
    const uint8_t kind = reader_u8(reader);
    if (kind > ITEM_VARIABLE) return false;
    item_out->kind = (enum backup_item_kind)kind;
    item_out->number = reader_varint(reader);
    item_out->second_number = reader_varint(reader);
    item_out->database = reader_slice(reader);
    item_out->key = reader_slice(reader);
    item_out->name = backup_item_name(item_out->kind, item_out->key);
    item_out->bytes = reader_slice(reader);
    return !reader->failed && item_out->database.size <= IDENTIFIER_BYTES_MAX &&
           item_out->key.size <= ITEM_KEY_BYTES_MAX;
}

const char *backup_item_noun(enum backup_item_kind kind) {
    static const char *const nouns[] = {[ITEM_TABLESPACES] = "list",
                                        [ITEM_DATABASE] = "database",
                                        [ITEM_TABLE] = "table",
                                        [ITEM_UNSHARDED_TABLE] = "table",
                                        [ITEM_UNFINISHED_TABLE] = "table",
                                        [ITEM_VIEW] = "view",
                                        [ITEM_PROCEDURE] = "procedure",
                                        [ITEM_FUNCTION] = "function",
                                        [ITEM_TRIGGERS] = "triggers of",
                                        [ITEM_EVENT] = "event",
                                        [ITEM_ACCOUNT] = "account",
                                        [ITEM_VARIABLE] = "variable"};
    return nouns[kind] != NULL ? nouns[kind] : "item";
}
