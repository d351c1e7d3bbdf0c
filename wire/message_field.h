/* wire/message_field.h: X macros that turn a field list into a struct, a codec and a printer.
 *
 * A field list is a macro that applies its argument to (type, name) pairs in wire order:
 *
 *     #define VOTE_FIELDS(F) F(u64, txn_number) F(u8, granted)
 *
 * The types u8, u16, u32 and u64 are little endian on the wire. The type `bytes` is a varint size
 * followed by that many bytes, and is decoded as a slice that points into the frame. MESSAGE_STRUCT
 * belongs in a header, and MESSAGE_CODEC in exactly one .c file.
 *
 * A later format level appends its fields to a list, with the level as a third argument (E7):
 *
 *     #define VOTE_FIELDS(F) F(u64, txn_number) F(u8, granted) F(u32, weight, NEW_LEVEL)
 *
 *   (MESSAGE-FIELD-1) The level of a value is the highest level of a field that is not 0 or empty.
 *       The encoding ends after the fields of that level. A sender that leaves the later fields
 *       alone thus writes the same bytes as an older release.
 *   (MESSAGE-FIELD-2) The decoder sets the fields to 0 that the bytes no longer have. Its reader
 *       must therefore end where the value ends.
 *
 * All of this is decided at compile time for a list without later fields.
 */
#ifndef WIRE_MESSAGE_FIELD_H
#define WIRE_MESSAGE_FIELD_H

#include "base/arena.h"

/* These typedefs exist only so that the macros can form a C type from a field's type name. */
typedef struct slice message_bytes;
typedef uint8_t message_u8;
typedef uint16_t message_u16;
typedef uint32_t message_u32;
typedef uint64_t message_u64;

#define MESSAGE_MEMBER(type, name, ...) message_##type name;
#define MESSAGE_STRUCT(struct_name, FIELDS)                                                        \
    struct struct_name {                                                                           \
        FIELDS(MESSAGE_MEMBER)                                                                     \
    };                                                                                             \
    int struct_name##_level(const struct struct_name *message);                                    \
    size_t struct_name##_size(const struct struct_name *message);                                  \
    void struct_name##_encode(struct writer *writer, const struct struct_name *message);           \
    void struct_name##_decode(struct reader *reader, struct struct_name *message_out);             \
    void struct_name##_print(struct buffer *buffer, const struct struct_name *message);

static inline size_t message_size_u8(message_u8 v) {
    (void)v;
    return 1;
}
static inline size_t message_size_u16(message_u16 v) {
    (void)v;
    return 2;
}
static inline size_t message_size_u32(message_u32 v) {
    (void)v;
    return 4;
}
static inline size_t message_size_u64(message_u64 v) {
    (void)v;
    return 8;
}
static inline size_t message_size_bytes(message_bytes v) { return varint_size(v.size) + v.size; }
static inline bool message_is_set_u8(message_u8 v) { return v != 0; }
static inline bool message_is_set_u16(message_u16 v) { return v != 0; }
static inline bool message_is_set_u32(message_u32 v) { return v != 0; }
static inline bool message_is_set_u64(message_u64 v) { return v != 0; }
static inline bool message_is_set_bytes(message_bytes v) { return v.size != 0; }
static inline void message_encode_u8(struct writer *w, message_u8 v) { writer_u8(w, v); }
static inline void message_encode_u16(struct writer *w, message_u16 v) { writer_u16(w, v); }
static inline void message_encode_u32(struct writer *w, message_u32 v) { writer_u32(w, v); }
static inline void message_encode_u64(struct writer *w, message_u64 v) { writer_u64(w, v); }
static inline void message_encode_bytes(struct writer *w, message_bytes v) { writer_slice(w, v); }
static inline message_u8 message_decode_u8(struct reader *r) { return reader_u8(r); }
static inline message_u16 message_decode_u16(struct reader *r) { return reader_u16(r); }
static inline message_u32 message_decode_u32(struct reader *r) { return reader_u32(r); }
static inline message_u64 message_decode_u64(struct reader *r) { return reader_u64(r); }
static inline message_bytes message_decode_bytes(struct reader *r) { return reader_slice(r); }
void message_print_number(struct buffer *buffer, const char *name, uint64_t value);
void message_print_bytes(struct buffer *buffer, const char *name, struct slice value);
static inline void message_print_u8(struct buffer *b, const char *n, message_u8 v) {
    message_print_number(b, n, v);
}
static inline void message_print_u16(struct buffer *b, const char *n, message_u16 v) {
    message_print_number(b, n, v);
}
static inline void message_print_u32(struct buffer *b, const char *n, message_u32 v) {
    message_print_number(b, n, v);
}
static inline void message_print_u64(struct buffer *b, const char *n, message_u64 v) {
    message_print_number(b, n, v);
}

/* MESSAGE_CODEC applies these macros to each field. They use the variables of its functions. */
#define MESSAGE_SINCE(...) (__VA_ARGS__ + 0)
#define MESSAGE_IS_SENT(...)                                                                       \
    (MESSAGE_SINCE(__VA_ARGS__) == 0 || MESSAGE_SINCE(__VA_ARGS__) <= level)
#define MESSAGE_OR_IS_LATER(type, name, ...) || MESSAGE_SINCE(__VA_ARGS__) != 0
#define MESSAGE_HAS_LATER(FIELDS)            (false FIELDS(MESSAGE_OR_IS_LATER))
#define MESSAGE_LEVEL_OF(struct_name, FIELDS)                                                      \
    (MESSAGE_HAS_LATER(FIELDS) ? struct_name##_level(message) : 0)
#define MESSAGE_RAISE_LEVEL(type, name, ...)                                                       \
    if (MESSAGE_SINCE(__VA_ARGS__) != 0 && message_is_set_##type(message->name))                   \
        level = MESSAGE_SINCE(__VA_ARGS__);
#define MESSAGE_ADD_SIZE(type, name, ...)                                                          \
    if (MESSAGE_IS_SENT(__VA_ARGS__)) size += message_size_##type(message->name);
#define MESSAGE_ENCODE_FIELD(type, name, ...)                                                      \
    if (MESSAGE_IS_SENT(__VA_ARGS__)) message_encode_##type(writer, message->name);
#define MESSAGE_DECODE_FIELD(type, name, ...)                                                      \
    message_out->name = MESSAGE_SINCE(__VA_ARGS__) == 0 || reader_left(reader) > 0                 \
                            ? message_decode_##type(reader)                                        \
                            : (message_##type){0};
#define MESSAGE_PRINT_FIELD(type, name, ...) message_print_##type(buffer, #name, message->name);

/* NAME_level returns 0 if no later field is set. The decoder compares the sizes, so that it accepts
 * only bytes that the encoder can produce. */
#define MESSAGE_CODEC(struct_name, FIELDS)                                                         \
    int struct_name##_level(const struct struct_name *message) {                                   \
        int level = 0;                                                                             \
        FIELDS(MESSAGE_RAISE_LEVEL)                                                                \
        return level;                                                                              \
    }                                                                                              \
    size_t struct_name##_size(const struct struct_name *message) {                                 \
        int level = MESSAGE_LEVEL_OF(struct_name, FIELDS);                                         \
        size_t size = 0;                                                                           \
        FIELDS(MESSAGE_ADD_SIZE)                                                                   \
        return size;                                                                               \
    }                                                                                              \
    void struct_name##_encode(struct writer *restrict writer, const struct struct_name *message) { \
        int level = MESSAGE_LEVEL_OF(struct_name, FIELDS);                                         \
        FIELDS(MESSAGE_ENCODE_FIELD)                                                               \
    }                                                                                              \
    void struct_name##_decode(struct reader *restrict reader, struct struct_name *message_out) {   \
        size_t left = MESSAGE_HAS_LATER(FIELDS) ? reader_left(reader) : 0;                         \
        FIELDS(MESSAGE_DECODE_FIELD)                                                               \
        if (MESSAGE_HAS_LATER(FIELDS) &&                                                           \
            left - reader_left(reader) != struct_name##_size(message_out))                         \
            reader_fail(reader);                                                                   \
    }                                                                                              \
    void struct_name##_print(struct buffer *buffer, const struct struct_name *message) {           \
        FIELDS(MESSAGE_PRINT_FIELD)                                                                \
    }

#endif
