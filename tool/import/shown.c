/* shown.c: repairs the text of MySQL's SHOW statements, so that it creates the same objects.
 *
 * The text of a table is declared as utf8mb3, although expressions in it may have characters of
 * four bytes. It is therefore read without conversion. The members of an ENUM or SET lack such
 * characters even then (LISTING-1), and the default of a FLOAT has only six digits.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tool/import/import.h"

static const char *text_replace(struct arena *arena, const char *text, const char *from,
                                const char *to, const char *other) {
    return arena_printf(arena, "%.*s%s%s", (int)(from - text), text, other, to);
}

/* Returns the end of the quoted name or string that begins at `at`, or else the next byte. */
static const char *token_end(const char *at) {
    const char quote = *at++;
    if (quote != '\'' && quote != '`') return at;
    while (*at != '\0' && *at != quote)
        at += quote == '\'' && at[0] == '\\' && at[1] != '\0' ? 2 : 1;
    return at + (*at != '\0');
}

/* Returns the first `word` outside of quotes, or the end of the text. */
static const char *word_find(const char *at, const char *word) {
    while (*at != '\0' && strncmp(at, word, strlen(word)) != 0) at = token_end(at);
    return at;
}

/* The optimizer evaluates a constant condition, even if the table has no row. */
static bool default_read(struct query_link *link, const struct listed_table *table,
                         const char *column, const char **value_out) {
    return query_execute(link, "SET @exact = NULL") &&
           query_execute(link,
                         "SELECT 1 FROM %s WHERE (@exact := DEFAULT(%s) * 1e0) < 1e300 LIMIT 1",
                         table->title, column) &&
           query_value(link, value_out,
                       "SELECT COALESCE(@exact, (SELECT DEFAULT(t.%s) * 1e0 FROM (SELECT 1) one "
                       "LEFT JOIN %s t ON FALSE))",
                       column, table->title);
}

static bool column_restore(struct query_link *link, const struct listed_table *table,
                           const struct column_definition *column, const char **text_io) {
    struct arena *arena = link->arena;
    const char *name = query_name(arena, arena_text(arena, column->name));
    const char *head = arena_printf(arena, "\n  %s ", name), *type = word_find(*text_io, head);
    if (*type == '\0') return true; /* The table has been altered meanwhile (TOOL-IMPORT-3). */
    type += strlen(head);
    if (column->type.member_count > 0) {
        const char *end = word_find(type, ")");
        *text_io = text_replace(arena, *text_io, type, end + (*end != '\0'),
                                listing_members_text(&column->type, arena));
        return true;
    }
    const char *shown = word_find(type, " DEFAULT '"), *exact;
    if (shown >= word_find(type, "\n")) return true;
    shown += strlen(" DEFAULT ");
    if (!default_read(link, table, name, &exact)) return false;
    if (exact[0] != '\0')
        *text_io =
            text_replace(arena, *text_io, shown, token_end(shown), query_string(arena, exact));
    else if (strtod(shown + 1, NULL) != 0)
        printf("  note: the default of %s.%s can be read only to six digits\n", table->title, name);
    return true;
}

bool shown_table(struct query_link *link, const struct listed_table *table, const char **text_out) {
    struct query_result shown = {.column_count = 2};
    if (!query_execute(link, "SET character_set_results = binary") ||
        !query_fetch(link, &shown, "SHOW CREATE TABLE %s", table->title) ||
        !query_execute(link, "SET character_set_results = utf8mb4"))
        return false;
    *text_out = shown.count > 0 ? shown.cells[1] : "";
    for (uint32_t i = 0; i < table->definition.column_count; i++) {
        const struct column_definition *column = &table->definition.columns[i];
        if ((column->type.member_count > 0 || column->type.kind == COLUMN_FLOAT) &&
            !column_restore(link, table, column, text_out))
            return false;
    }
    return true;
}

uint64_t shown_counter(const char *text) {
    static const char option[] = " AUTO_INCREMENT=";
    const char *at = word_find(text, option);
    return *at == '\0' ? 0 : strtoull(at + strlen(option), NULL, 10);
}

const char *shown_quote_anonymous(struct arena *arena, const char *statement) {
    const char *at = word_find(statement, " ``@");
    return *at == '\0' ? statement : text_replace(arena, statement, at, at + strlen(" ``"), " ''");
}
