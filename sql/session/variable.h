/* variable.h: the names, types and legal values of system variables, and stores for their values.
 *
 * variable.def lists the variables, and enum variable numbers them. Each type is stored as one kind
 * of value:
 *
 *     BOOL    INT, 0 or 1                  TEXT  STRING or NULL
 *     INT     UINT                         ENUM  STRING with the word
 *     DOUBLE  DOUBLE with six decimals     SET   STRING with the words in their declared order
 *
 * A store holds only the values that were set. The server's store overrides the defaults, and a
 * session's store overrides the server's (settings.c).
 */
#ifndef SQL_SESSION_VARIABLE_H
#define SQL_SESSION_VARIABLE_H

#include "row/type/value.h"
#include "sql/common/error.h"

/* The longest string that a system variable accepts. A longer one fails with ER_WRONG_VALUE_FOR_VAR
 * (1231). */
#define VARIABLE_SET_BYTES_MAX (64 * KIB)

enum variable_scope { VARIABLE_GLOBAL = 1, VARIABLE_SESSION = 2, VARIABLE_BOTH = 3 };
enum variable_type {
    VARIABLE_BOOL,
    VARIABLE_INT,
    VARIABLE_DOUBLE,
    VARIABLE_TEXT,
    VARIABLE_ENUM,
    VARIABLE_SET
};
enum variable_change {
    VARIABLE_FIXED,        /* Read-only: SET fails with ER_INCORRECT_GLOBAL_LOCAL_VAR (1238). */
    VARIABLE_TAKES,        /* The value has an effect in Tessera. */
    VARIABLE_DEFAULT_ONLY, /* Any value but the default fails with ER_NOT_SUPPORTED_YET (1235). */
    /* Any value but the default gives a warning, because the user may rely on an effect that it
     * lacks. An error would break the tools that set it. */
    VARIABLE_WARNS,
    /* Any legal value is accepted, because the feature that it tunes does not exist here. */
    VARIABLE_ALLOWED
};

#define V(name, scope, type, text, min, max, words, change) VARIABLE_##name,
enum variable {
#include "sql/session/variable.def"
    VARIABLE_COUNT
};
#undef V

struct variable_info {
    const char *name, *text; /* `text` is the default, where "NULL" means NULL. */
    const char *words;       /* The comma-separated words of an ENUM or SET. */
    uint64_t min, max;       /* The range of an INT or DOUBLE. */
    uint8_t scope, type, change;
};
const struct variable_info *variable_info(enum variable variable);
/* Finds a variable by name, ignoring case. Returns VARIABLE_COUNT if there is none. */
enum variable variable_find(struct slice name);
/* Returns the variable's default value. A string points to static memory. */
struct value variable_default(enum variable variable);
/* Returns the type of @@name as a result column. */
struct column_type variable_column_type(enum variable variable);
/* Returns the value as SHOW VARIABLES prints it. The result may borrow from `value` or live in
 * `arena`. */
struct slice variable_text(enum variable variable, const struct value *value, struct arena *arena);
/* Converts a value to the form in which the variable stores it. Fails with ER_WRONG_VALUE_FOR_VAR
 * (1231) or ER_WRONG_TYPE_FOR_VAR (1232). As in MySQL, a number that is out of range is clamped,
 * with the warning ER_TRUNCATED_WRONG_VALUE (1292). */
MUST_USE enum status variable_accept(enum variable variable, const struct value *value,
                                     struct arena *arena, struct diagnostics *diagnostics,
                                     struct value *out);
/* Returns the index of a word in a list such as "a,b,c", ignoring case, or -1 if it is absent. */
int32_t variable_word_find(const char *words, struct slice word);
/* Returns the word at an index of the list, or an empty slice past its end. */
struct slice variable_word_at(const char *words, uint32_t place);
/* Returns a bit for each word of `text`, at the word's index in `words`. Unknown words are ignored.
 */
uint64_t variable_set_bits(const char *words, struct slice text);

/* A value with its own buffer, which is reused when the value changes. */
struct kept_value {
    struct value value;
    uint8_t *memory;
    size_t capacity;
};
void kept_value_set(struct kept_value *kept, struct arena *arena, const struct value *value);

struct variable_entry {
    enum variable variable;
    struct kept_value kept;
};
struct variable_store {
    struct arena *arena;
    struct variable_entry *entries;
    uint32_t count, capacity;
};
void variable_store_open(struct variable_store *store, struct arena *arena);
/* Returns the stored value, or NULL if the store has none for the variable. */
const struct value *variable_store_find(const struct variable_store *store, enum variable variable);
void variable_store_put(struct variable_store *store, enum variable variable,
                        const struct value *value);

#endif
