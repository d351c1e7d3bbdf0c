/* copy.c: adapts the DDL of a table to a copy that stands beside it under another name.
 *
 * A point-in-time restore with --as replays a table's statements on its copy. As in a backup's
 * copy (backup_list.c), the constraints must differ from the original's, because their names are
 * unique in a database, and because a foreign key would tie the copy to live tables.
 *
 *   (COPY-1) The copy gets no foreign key, and so lacks the index that one implies. A clause about
 *       an index that the copy lacks is left out.
 *   (COPY-2) The copy's CHECK constraints have generated names, so a clause that names a constraint
 *       cannot tell which one it means. It drops them all, because any may forbid a later change.
 *
 * The text is edited, and not the syntax tree, because the cluster's own binlog gets the text.
 */
#include "sql/statement/replica/copy.h"

#include "base/grow.h"
#include "cluster/table.h"
#include "sql/catalog/catalog.h"
#include "sql/common/quote.h"
#include "sql/parse/grammar.h"
#include "sql/parse/lexer.h"

struct piece {
    struct token token;
    struct slice text; /* The token's text, its replacement, or nothing if it was removed. */
};

struct edit {
    struct arena *arena;
    struct lexer lexer;
    const struct table_definition *table; /* The copy, or NULL if it does not exist. */
    struct piece *pieces;
    uint32_t count, capacity;
    bool has_dropped_checks;
};

static void pieces_read(struct edit *edit) {
    for (;;) {
        const struct token token = lexer_next(&edit->lexer);
        if (token.kind == TOKEN_END_OF_INPUT || token.kind == TOKEN_ILLEGAL) return;
        edit->pieces = array_grow(edit->arena, edit->pieces, edit->count, &edit->capacity,
                                  sizeof *edit->pieces);
        edit->pieces[edit->count++] = (struct piece){token, slice_of(token.data, token.size)};
    }
}

/* Comments stay, because an executable one may begin or end between removed tokens. */
static struct slice pieces_join(const struct edit *edit, struct slice text) {
    struct buffer out = buffer_of(edit->arena);
    const uint8_t *copied = text.data;
    for (uint32_t i = 0; i < edit->count; i++) {
        const struct piece *piece = &edit->pieces[i];
        buffer_append(&out, slice_of(copied, (size_t)(piece->token.data - copied)));
        buffer_append(&out, piece->text);
        copied = piece->token.data + piece->token.size;
    }
    buffer_append(&out, slice_of(copied, (size_t)(text.data + text.size - copied)));
    return buffer_slice(&out);
}

/* A place before the first token wraps around, and so counts as the end too. */
static uint16_t kind_at(const struct edit *edit, uint32_t at) {
    return at < edit->count ? edit->pieces[at].token.kind : TOKEN_END_OF_INPUT;
}

/* Returns the copy's index that the token names, or NULL. */
static const struct index_definition *index_at(const struct edit *edit, uint32_t at) {
    if (edit->table == NULL || at >= edit->count) return NULL;
    const struct piece *piece = &edit->pieces[at];
    const int32_t place =
        table_find_index(edit->table, piece->token.kind == TOKEN_IDENT
                                          ? token_text(edit->arena, &piece->token, &edit->lexer)
                                          : piece->text);
    return place < 0 ? NULL : &edit->table->indexes[place];
}

/* Replaces the tokens from `first` up to the end of their clause. A clause that becomes empty takes
 * one of its commas along. */
static void clause_replace(struct edit *edit, uint32_t first, struct slice text) {
    uint32_t end = first;
    for (uint32_t depth = 0; end < edit->count; end++) {
        const uint16_t kind = kind_at(edit, end);
        if (depth == 0 && (kind == TOKEN_COMMA || kind == TOKEN_RP)) break;
        if (kind == TOKEN_LP) depth++;
        if (kind == TOKEN_RP) depth--;
        edit->pieces[end].text = end == first ? text : SLICE_EMPTY;
    }
    if (text.size > 0) return;
    if (kind_at(edit, first - 1) == TOKEN_COMMA && edit->pieces[first - 1].text.size > 0)
        edit->pieces[first - 1].text = SLICE_EMPTY;
    else if (kind_at(edit, end) == TOKEN_COMMA)
        edit->pieces[end].text = SLICE_EMPTY;
}

/* COPY-1. The clause is [ADD] [CONSTRAINT [name]] FOREIGN KEY .., or DROP FOREIGN KEY name. */
static void foreign_key_remove(struct edit *edit, uint32_t at) {
    if (kind_at(edit, at - 1) == TOKEN_CONSTRAINT)
        at -= 1;
    else if (kind_at(edit, at - 2) == TOKEN_CONSTRAINT)
        at -= 2;
    if (kind_at(edit, at - 1) == TOKEN_ADD || kind_at(edit, at - 1) == TOKEN_DROP) at--;
    clause_replace(edit, at, SLICE_EMPTY);
}

/* COPY-2 */
static void checks_drop(struct edit *edit, uint32_t at) {
    struct buffer text = buffer_of(edit->arena);
    const uint32_t count =
        edit->table == NULL || edit->has_dropped_checks ? 0 : edit->table->check_count;
    for (uint32_t i = 0; i < count; i++) {
        buffer_printf(&text, "%sDROP CHECK ", i == 0 ? "" : ", ");
        quote_name(&text, edit->table->checks[i].name);
    }
    edit->has_dropped_checks = true;
    clause_replace(edit, at, buffer_slice(&text));
}

/* Adapts a clause that begins with DROP, ALTER or RENAME. */
static void change_adapt(struct edit *edit, uint32_t at) {
    const uint16_t object = kind_at(edit, at + 1);
    const struct index_definition *index = index_at(edit, at + 2);
    const bool is_unique =
        index != NULL && (index->kind == INDEX_UNIQUE || index->kind == INDEX_PRIMARY);
    if (object == TOKEN_CHECK || (object == TOKEN_CONSTRAINT && !is_unique))
        checks_drop(edit, at);
    else if ((object == TOKEN_INDEX || object == TOKEN_KEY) && index == NULL)
        clause_replace(edit, at, SLICE_EMPTY); /* COPY-1 */
}

enum status copy_adapt_statement(struct session *session, const struct ast_name *copy,
                                 enum ast_kind kind, struct slice *text_io) {
    if (kind != AST_CREATE_TABLE && kind != AST_ALTER_TABLE && kind != AST_DROP_INDEX)
        return STATUS_OK;
    const struct table *table = catalog_find(session, copy->schema, copy->object);
    struct edit edit = {.arena = session->frame->arena,
                        .lexer = lexer_of(*text_io, 0, session->settings->parse_mode),
                        .table = table == NULL ? NULL : table->definition};
    pieces_read(&edit);
    if (kind == AST_DROP_INDEX) return index_at(&edit, 2) == NULL ? STATUS_END : STATUS_OK;
    for (uint32_t at = 0; at < edit.count; at++) {
        const uint16_t word = edit.pieces[at].text.size > 0 ? kind_at(&edit, at) : TOKEN_ILLEGAL;
        if (word == TOKEN_FOREIGN)
            foreign_key_remove(&edit, at);
        else if (word == TOKEN_DROP || word == TOKEN_ALTER || word == TOKEN_RENAME)
            change_adapt(&edit, at);
        else if (word == TOKEN_CONSTRAINT && kind_at(&edit, at + 2) == TOKEN_CHECK)
            edit.pieces[at + 1].text = SLICE_EMPTY; /* COPY-2 */
    }
    *text_io = pieces_join(&edit, *text_io);
    return STATUS_OK;
}
