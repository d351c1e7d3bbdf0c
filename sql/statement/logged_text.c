/* logged_text.c: copies a statement's text for the binlog token by token, with these edits.
 *
 *   - Executable comments are opened, so a consumer of any version runs what Tessera has run.
 *   - Tessera's own options go into feature comments, which MySQL ignores and Tessera reads.
 *   - ALGORITHM and LOCK are left out, because MySQL refuses some that Tessera accepts.
 *   - A view or a stored program names its DEFINER.
 *   - CURRENT_USER is spelled out where it names an account.
 */
#include "sql/statement/logged.h"

#include "sql/common/quote.h"
#include "sql/ddl/user.h"
#include "sql/parse/grammar.h"
#include "sql/parse/lexer.h"

struct copier {
    struct session *session;
    const struct ast_statement *statement;
    struct lexer lexer;
    struct token token; /* The next token to copy. */
    struct slice gap;   /* What is to be written before it. */
    struct buffer out;
    uint32_t clause_index; /* The next one of statement->local_clauses. */
    /* The tokens of "ALTER TABLE name" have been copied, and no other. */
    bool is_at_first_action;
};

void logged_put_account(const struct session *session, const struct ast_account *account,
                        struct buffer *out) {
    struct slice user, host;
    user_name(session, account, &user, &host);
    /* MySQL accepts no empty identifier, which the anonymous user would need. */
    if (user.size == 0) buffer_printf(out, "''");
    if (user.size > 0) quote_name(out, user);
    buffer_append_byte(out, '@');
    quote_name(out, host);
}

/* Returns whether the gap has the mark of an executable comment. Inside another one, that mark
 * begins an ordinary comment. A consumer would execute it after the outer one has been opened. */
static bool has_inner_mark(struct slice gap) {
    for (size_t at = 0; at < gap.size; at++)
        if (slice_equal(slice_part(gap, at, 3), SLICE_LITERAL("/*!")) ||
            slice_equal(slice_part(gap, at, 4), SLICE_LITERAL("/*T!")))
            return true;
    return false;
}

static void advance(struct copier *copier) {
    struct lexer *lexer = &copier->lexer;
    const uint8_t *end = lexer->at;
    bool was_in_comment = lexer->in_executable;
    lexer->saw_executable = false;
    copier->token = lexer_next(lexer);
    /* The lexer has no token for the colon after a label. */
    if (slice_equal(slice_of(copier->token.data, copier->token.size), SLICE_LITERAL(":")))
        copier->token.kind = TOKEN_IDENT;
    copier->gap = slice_of(end, (size_t)(copier->token.data - end));
    bool has_marks = lexer->saw_executable || was_in_comment != lexer->in_executable;
    if (has_marks || (was_in_comment && has_inner_mark(copier->gap)))
        copier->gap = SLICE_LITERAL(" ");
}

static bool is_at_end(const struct copier *copier) {
    return copier->token.kind == TOKEN_END_OF_INPUT || copier->token.kind == TOKEN_ILLEGAL;
}

static uint16_t peek(const struct copier *copier) {
    struct lexer ahead = copier->lexer;
    return lexer_next(&ahead).kind;
}

static void copy_token(struct copier *copier) {
    buffer_append(&copier->out, copier->gap);
    buffer_append(&copier->out, slice_of(copier->token.data, copier->token.size));
    advance(copier);
}

/* ---- local clauses ---- */

static bool is_at_clause(const struct copier *copier) {
    const struct ast_local_clauses *clauses = &copier->statement->local_clauses;
    return copier->clause_index < clauses->count &&
           clauses->items[copier->clause_index] == copier->token.data;
}

/* Returns the feature comment for the clause that begins with this token, or NULL to omit it. */
static const char *feature_of(uint16_t kind) {
    if (kind == TOKEN_AUTO_ID_CACHE) return "auto_id_cache";
    if (kind == TOKEN_WORD_RULES) return "word_rules";
    if (kind == TOKEN_SHARD_RUN_LENGTH) return "shard_run_length";
    return kind == TOKEN_GLOBAL || kind == TOKEN_LOCAL ? "global_index" : NULL;
}

/* Consumes adjacent local clauses, and appends those that Tessera needs to `hidden`. Returns the
 * feature of one of those, or NULL. One comment serves for all, because Tessera knows them all. */
static const char *clauses_take(struct copier *copier, struct buffer *hidden) {
    const char *feature = NULL;
    for (; is_at_clause(copier); copier->clause_index++) {
        uint16_t kind = copier->token.kind;
        uint32_t count = kind == TOKEN_GLOBAL || kind == TOKEN_LOCAL ? 1
                         : peek(copier) == TOKEN_EQ                  ? 3
                                                                     : 2;
        if (feature_of(kind) != NULL) feature = feature_of(kind);
        for (uint32_t i = 0; i < count; i++, advance(copier))
            if (feature_of(kind) != NULL)
                buffer_printf(hidden, " %.*s", (int)copier->token.size,
                              (const char *)copier->token.data);
    }
    return feature;
}

static bool ends_item(uint16_t kind) {
    return kind == TOKEN_COMMA || kind == TOKEN_END_OF_INPUT || kind == TOKEN_PARTITION ||
           kind == TOKEN_REMOVE;
}

/* Returns whether the list goes on with more than clauses that are omitted. */
static bool item_follows(struct copier rest) {
    struct buffer ignored = buffer_of(rest.out.arena);
    while (is_at_clause(&rest)) {
        if (clauses_take(&rest, &ignored) != NULL) return true;
        if (rest.token.kind == TOKEN_COMMA) advance(&rest);
    }
    return !ends_item(rest.token.kind);
}

enum comma { COMMA_NONE, COMMA_BEFORE };

/* Hides the local clauses at the next token. If they are a whole item of a list, one of the commas
 * next to them must be hidden too. `before` says whether a comma has just been consumed. */
static void clauses_hide(struct copier *copier, enum comma before) {
    struct buffer hidden = buffer_of(copier->out.arena);
    bool is_table_option = copier->token.kind != TOKEN_GLOBAL &&
                           copier->token.kind != TOKEN_LOCAL &&
                           copier->token.kind != TOKEN_WORD_RULES;
    const char *feature = clauses_take(copier, &hidden);
    bool is_create = copier->statement->kind == AST_CREATE_TABLE;
    /* The options of CREATE TABLE need no commas at all. */
    bool hides_before = before == COMMA_BEFORE && (is_create || ends_item(copier->token.kind));
    bool hides_after = copier->token.kind == TOKEN_COMMA && before == COMMA_NONE &&
                       (copier->is_at_first_action || (is_create && is_table_option));
    if (before == COMMA_BEFORE && !hides_before) buffer_append_byte(&copier->out, ',');
    if (hides_after) advance(copier);
    bool keeps_after = hides_after && !is_create && feature != NULL && item_follows(*copier);
    if (feature != NULL)
        buffer_printf(&copier->out, " /*T![%s]%s%.*s%s */", feature, hides_before ? " ," : "",
                      (int)hidden.size, (const char *)hidden.data, keeps_after ? " ," : "");
    if (copier->gap.size == 0 && copier->token.kind != TOKEN_COMMA)
        copier->gap = SLICE_LITERAL(" ");
}

static void copy_table_statement(struct copier *copier) {
    if (copier->statement->kind == AST_ALTER_TABLE) {
        for (uint32_t i = 0; i < 3; i++) copy_token(copier);
        if (copier->token.kind == TOKEN_DOT) {
            copy_token(copier);
            copy_token(copier);
        }
        copier->is_at_first_action = true;
    }
    while (!is_at_end(copier)) {
        struct copier next = *copier;
        if (copier->token.kind == TOKEN_COMMA) advance(&next);
        if (is_at_clause(&next)) {
            enum comma before = copier->token.kind == TOKEN_COMMA ? COMMA_BEFORE : COMMA_NONE;
            *copier = next;
            clauses_hide(copier, before);
        } else {
            copier->is_at_first_action = false;
            copy_token(copier);
        }
    }
}

/* ---- accounts ---- */

/* Copies the next token, or writes the account that CURRENT_USER or USER() stands for there. */
static void copy_account_token(struct copier *copier) {
    if (copier->token.kind != TOKEN_CURRENT_USER && copier->token.kind != TOKEN_USER_CALL) {
        copy_token(copier);
        return;
    }
    buffer_append(&copier->out, copier->gap);
    logged_put_account(copier->session, &(struct ast_account){.is_current = true}, &copier->out);
    advance(copier);
    if (copier->token.kind != TOKEN_LP) return;
    advance(copier);
    advance(copier);
}

/* Copies the words up to the kind of the object, and writes the definer among them. */
static void copy_up_to_object(struct copier *copier) {
    bool has_definer = false;
    for (; !is_at_end(copier); copy_account_token(copier)) {
        uint16_t kind = copier->token.kind;
        has_definer = has_definer || kind == TOKEN_DEFINER;
        if (kind == TOKEN_SQL || kind == TOKEN_VIEW || kind == TOKEN_PROCEDURE ||
            kind == TOKEN_FUNCTION || kind == TOKEN_TRIGGER || kind == TOKEN_EVENT)
            break;
    }
    /* ALTER VIEW keeps the definer that the view has. */
    if (has_definer || copier->statement->kind == AST_ALTER_VIEW) return;
    buffer_printf(&copier->out, " DEFINER=");
    logged_put_account(copier->session, &(struct ast_account){.is_current = true}, &copier->out);
}

struct slice logged_text_copy(struct session *session, const struct ast_statement *statement) {
    struct copier copier = {.session = session,
                            .statement = statement,
                            .lexer = lexer_of(statement->source, 0, session->settings->parse_mode),
                            .out = buffer_of(session->frame->arena)};
    enum ast_kind kind = statement->kind;
    copier.lexer.in_executable = statement->begins_in_comment;
    advance(&copier);
    if (statement->local_clauses.count > 0) copy_table_statement(&copier);
    if (kind == AST_CREATE_VIEW || kind == AST_ALTER_VIEW || kind == AST_ALTER_EVENT ||
        (kind >= AST_CREATE_PROCEDURE && kind <= AST_CREATE_EVENT))
        copy_up_to_object(&copier);
    while (kind >= AST_CREATE_USER && !is_at_end(&copier)) copy_account_token(&copier);
    while (!is_at_end(&copier)) copy_token(&copier);
    /* While the binlog is off, the statement may have been parsed in another SQL mode. */
    return copier.token.kind == TOKEN_ILLEGAL ? statement->source : buffer_slice(&copier.out);
}
