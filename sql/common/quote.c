/* quote.c: quoting of identifiers. */
#include "sql/common/quote.h"

void quote_name_with(struct buffer *out, struct slice name, uint8_t quote) {
    buffer_append_byte(out, quote);
    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] == quote) buffer_append_byte(out, quote);
        buffer_append_byte(out, name.data[i]);
    }
    buffer_append_byte(out, quote);
}

void quote_name(struct buffer *out, struct slice name) { quote_name_with(out, name, '`'); }

void quote_string(struct buffer *out, struct slice text) {
    buffer_append_byte(out, '\'');
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        switch (byte) {
        case '\'': buffer_append(out, SLICE_LITERAL("''")); break;
        case '\\': buffer_append(out, SLICE_LITERAL("\\\\")); break;
        case '\n': buffer_append(out, SLICE_LITERAL("\\n")); break;
        case '\r': buffer_append(out, SLICE_LITERAL("\\r")); break;
        case 0: buffer_append(out, SLICE_LITERAL("\\0")); break;
        default: buffer_append_byte(out, byte);
        }
    }
    buffer_append_byte(out, '\'');
}

bool quote_fits_comment(struct slice text) {
    for (size_t at = 0; at + 1 < text.size; at++)
        if (memcmp(text.data + at, "*/", 2) == 0 || memcmp(text.data + at, "/*", 2) == 0)
            return false;
    return true;
}
