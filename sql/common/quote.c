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
