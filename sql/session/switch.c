/* switch.c: applies a partial assignment such as SET optimizer_switch = 'semijoin=off'.
 *
 * Flags that the assignment does not name keep their state. The item `default`, at any position,
 * resets those flags instead. A flag may be named only once.
 */
#include "sql/session/switch.h"

struct flag {
    struct slice name, state;
};

/* Removes the first comma-separated item from *rest and returns it. */
static struct slice item_next(struct slice *rest) {
    size_t size = 0;
    while (size < rest->size && rest->data[size] != ',') size++;
    struct slice item = slice_part(*rest, 0, size);
    *rest = slice_part(*rest, MIN(size + 1, rest->size), rest->size);
    return item;
}

static struct flag flag_of(struct slice item) {
    size_t size = 0;
    while (size < item.size && item.data[size] != '=') size++;
    return (struct flag){slice_part(item, 0, size),
                         slice_part(item, MIN(size + 1, item.size), item.size)};
}

/* Returns the state that the list gives the flag, or an empty slice if it does not name the flag.
 */
static struct slice state_in(struct slice list, struct slice name) {
    while (list.size > 0) {
        struct flag flag = flag_of(item_next(&list));
        if (slice_equal_nocase(flag.name, name)) return flag.state;
    }
    return SLICE_EMPTY;
}

static bool command_is_legal(struct slice command, struct slice rest, struct slice flags) {
    if (slice_is_word(command, "default")) return true;
    struct flag flag = flag_of(command);
    bool is_state = slice_is_word(flag.state, "on") || slice_is_word(flag.state, "off") ||
                    slice_is_word(flag.state, "default");
    return is_state && state_in(flags, flag.name).size > 0 && state_in(rest, flag.name).size == 0;
}

enum status switch_change(const struct switch_change *change, struct arena *arena,
                          struct slice *out) {
    struct slice flags = slice_of_text(variable_info(change->variable)->text), rest;
    bool is_default = false;
    for (rest = change->commands; rest.size > 0;) {
        *out = item_next(&rest);
        if (!command_is_legal(*out, rest, flags)) return STATUS_INVALID;
        is_default |= slice_is_word(*out, "default");
    }
    struct buffer text = buffer_of(arena);
    for (rest = flags; rest.size > 0;) {
        struct flag flag = flag_of(item_next(&rest));
        struct slice state = state_in(change->commands, flag.name);
        if (state.size == 0) state = is_default ? flag.state : state_in(change->before, flag.name);
        /* A persisted value lacks the flags that were added since, which is no format change. */
        if (state.size == 0 || slice_is_word(state, "default")) state = flag.state;
        if (text.size > 0) buffer_append_byte(&text, ',');
        buffer_append(&text, flag.name);
        buffer_append(&text,
                      slice_is_word(state, "on") ? SLICE_LITERAL("=on") : SLICE_LITERAL("=off"));
    }
    *out = buffer_slice(&text);
    return STATUS_OK;
}
