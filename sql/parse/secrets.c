/* secrets.c: finds the passwords of a statement by the tokens that precede them.
 *
 *     IDENTIFIED [WITH plugin] BY 'new' [REPLACE 'old']     IDENTIFIED WITH plugin AS 'hash'
 *     SET PASSWORD [FOR account] = 'new' [REPLACE 'old']    SOURCE_PASSWORD = 'text'
 *     PASSWORD [=] 'text'      PASSWORD('text')             AES_ENCRYPT('text', 'key')
 *
 * CREATE SERVER and some other unsupported statements are not parsed, so a secret may stand
 * anywhere in them. Only their first words are printed.
 *
 * Any other string may hold a statement for PREPARE, so it goes through redact_passwords.
 */
#include "sql/parse/secrets.h"

#include "sql/common/redact.h"
#include "sql/parse/grammar.h"

/* The state of a scan over the tokens. It decides whether the next literal is a secret. */
struct context {
    bool is_of_password; /* The statement has had a keyword that introduces passwords. */
    bool is_set_password, is_secret_next;
    struct slice previous;
    uint32_t word_count; /* The tokens so far that are no literals. */
    uint32_t call_depth; /* The open parentheses in a call whose arguments are secret. */
    bool is_rest_secret;
};

static bool ends_with_password(struct slice word) {
    const struct slice suffix = SLICE_LITERAL("password");
    return word.size >= suffix.size &&
           slice_equal_nocase(slice_part(word, word.size - suffix.size, suffix.size), suffix);
}

static bool takes_secrets(struct slice name) {
    if (name.size > 2 && (name.data[0] == '`' || name.data[0] == '"'))
        name = slice_part(name, 1, name.size - 2);
    return slice_is_word(name, "aes_encrypt") || slice_is_word(name, "aes_decrypt") ||
           slice_is_word(name, "validate_password_strength") || slice_is_word(name, "password") ||
           slice_is_word(name, "old_password");
}

static bool begins_unparsed_secret(struct slice first, struct slice second) {
    if (slice_is_word(first, "create") || slice_is_word(first, "alter"))
        return slice_is_word(second, "server");
    return slice_is_word(first, "clone") ||
           (slice_is_word(first, "start") && slice_is_word(second, "group_replication"));
}

static void context_follow(struct context *context, struct slice token) {
    if (++context->word_count == 2)
        context->is_rest_secret = begins_unparsed_secret(context->previous, token);
    if (token.data[0] == '(' && (context->call_depth > 0 || takes_secrets(context->previous)))
        context->call_depth++;
    if (token.data[0] == ')' && context->call_depth > 0) context->call_depth--;
    bool assigns = slice_is_word(token, "=") || slice_is_word(token, ":=");
    context->is_set_password |=
        slice_is_word(context->previous, "set") && slice_is_word(token, "password");
    context->is_of_password |= context->is_set_password || slice_is_word(token, "identified");
    if (assigns)
        context->is_secret_next = context->is_set_password || ends_with_password(context->previous);
    else if (slice_is_word(token, "by") || slice_is_word(token, "as") ||
             slice_is_word(token, "replace"))
        context->is_secret_next = context->is_of_password;
    else if (token.data[0] != '_' && token.data[0] != '(') /* A character set may precede it. */
        context->is_secret_next = slice_is_word(token, "password");
    context->previous = token;
}

static bool is_literal(const struct token *token) {
    return token->kind == TOKEN_TEXT_STRING || token->kind == TOKEN_NATIONAL_STRING ||
           token->kind == TOKEN_HEX_STRING || token->kind == TOKEN_BIT_STRING;
}

void secrets_append_without(struct lexer lexer, size_t bytes_max, struct buffer *out) {
    struct context context = {0};
    for (const uint8_t *end = NULL; out->size < bytes_max;) {
        const struct token token = lexer_next(&lexer);
        if (token.kind == TOKEN_END_OF_INPUT || token.kind == TOKEN_ILLEGAL) return;
        if (context.is_rest_secret) {
            buffer_append(out, SLICE_LITERAL(" <secret>"));
            return;
        }
        const struct slice bytes = slice_of(token.data, MIN((size_t)token.size, bytes_max));
        if (end != NULL && token.data != end) buffer_append_byte(out, ' ');
        end = token.data + token.size;
        if (!is_literal(&token)) {
            buffer_append(out, bytes);
            if (bytes.size > 0) context_follow(&context, bytes);
        } else if (context.is_secret_next || context.call_depth > 0) {
            buffer_append(out, SLICE_LITERAL("<secret>"));
        } else {
            const struct slice shown = redact_passwords(bytes, out->arena);
            buffer_append(out, shown);
            if (shown.data != bytes.data) buffer_append_byte(out, bytes.data[bytes.size - 1]);
        }
    }
}
