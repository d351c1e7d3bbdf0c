/* server_facts.c: reads a server's definitions from information_schema.
 *
 * The text of SHOW CREATE TABLE would not do, because MySQL itself prints a table differently after
 * it has loaded that text. Properties that a replica may have of its own are left out, such as the
 * engine, the AUTO_INCREMENT counter and the status of an event.
 */
#include "tool/compare/private.h"

enum { PROPERTIES_MAX = 12, KEY_COLUMN_COUNT = 3 };

struct subject_kind {
    const char *name;
    /* The query selects the name of the subject's table and the subject's own name. It selects ''
     * for the first if the subject is no part of a table, and for the second if it is the table. */
    const char *names;
    const char
        *source; /* Follows "FROM information_schema.", and ends with the database's column. */
    const char *grouping;
    struct property {
        const char *name, *expression;
        enum fact_form form;
    } properties[PROPERTIES_MAX];
};

#define EXACT(name, expression)                                                                    \
    { name, expression, FACT_EXACT }
#define COMMENT(column)                                                                            \
    { "the comment", column, FACT_UTF8MB3 }
#define PROGRAM(body)                                                                              \
    EXACT("the definer", "definer"), EXACT("the SQL mode", "sql_mode"), {                          \
        "the body", body, FACT_BODY                                                                \
    }

static const struct subject_kind kinds[] = {
    {"database",
     "'', ''",
     "schemata WHERE schema_name",
     "",
     {EXACT("the collation", "default_collation_name")}},
    {"table",
     "table_name, ''",
     "tables WHERE table_type = 'BASE TABLE' AND table_schema",
     "",
     {EXACT("the collation", "table_collation"), COMMENT("table_comment")}},
    {"column",
     "table_name, column_name",
     "columns WHERE table_schema",
     "",
     {{"the type", "column_type", FACT_TYPE},
      EXACT("the position", "ordinal_position"),
      EXACT("nullable", "is_nullable"),
      EXACT("the collation", "NULLIF(collation_name, 'binary')"),
      EXACT("the SRID", "srs_id"),
      /* NOT SECONDARY concerns only a secondary engine of MySQL, and is not stored here. */
      EXACT("the attribute", "TRIM(REPLACE(REPLACE(REPLACE(extra, 'DEFAULT_GENERATED', ''), "
                             "'NOT SECONDARY', ''), '  ', ' '))"),
      {"the default", "IF(extra LIKE 'DEFAULT_GENERATED%', 'an expression', QUOTE(column_default))",
       FACT_UTF8MB3},
      {"the expression",
       "IF(extra LIKE 'DEFAULT_GENERATED%', column_default, generation_expression)",
       FACT_EXPRESSION},
      COMMENT("column_comment")}},
    {"index",
     "table_name, index_name",
     "statistics WHERE table_schema",
     "GROUP BY 1, 2, 3",
     {EXACT("the key", "GROUP_CONCAT(CONCAT_WS(' ', column_name, sub_part, IF(collation = 'D', "
                       "'DESC', NULL)) ORDER BY seq_in_index)"),
      {"the expression", "GROUP_CONCAT(expression ORDER BY seq_in_index)", FACT_EXPRESSION},
      EXACT("the kind", "MIN(IF(non_unique, REPLACE(index_type, 'HASH', 'BTREE'), 'UNIQUE'))"),
      EXACT("visible", "MIN(is_visible)"),
      COMMENT("MIN(index_comment)")}},
    {"foreign key",
     "table_name, constraint_name",
     "key_column_usage WHERE referenced_table_name IS NOT NULL AND table_schema",
     "GROUP BY 1, 2, 3",
     {EXACT("the key", "GROUP_CONCAT(column_name ORDER BY ordinal_position)"),
      EXACT("the parent", "MIN(CONCAT(referenced_table_schema, '.', referenced_table_name))"),
      EXACT("the parent's key",
            "GROUP_CONCAT(LOWER(referenced_column_name) ORDER BY ordinal_position)")}},
    {"foreign key",
     "table_name, constraint_name",
     "referential_constraints WHERE constraint_schema",
     "",
     {EXACT("ON UPDATE", "REPLACE(update_rule, 'NO ACTION', 'RESTRICT')"),
      EXACT("ON DELETE", "REPLACE(delete_rule, 'NO ACTION', 'RESTRICT')")}},
    {"check",
     "table_name, constraint_name",
     "table_constraints JOIN information_schema.check_constraints USING (constraint_schema, "
     "constraint_name) WHERE constraint_type = 'CHECK' AND table_schema",
     "",
     {EXACT("enforced", "enforced"), {"the condition", "check_clause", FACT_EXPRESSION}}},
    {"partition",
     "table_name, CONCAT_WS('.', partition_name, subpartition_name)",
     "partitions WHERE partition_name IS NOT NULL AND table_schema",
     "",
     {EXACT("the method", "CONCAT_WS(', ', partition_method, subpartition_method)"),
      {"the expression", "CONCAT_WS(', ', partition_expression, subpartition_expression)",
       FACT_EXPRESSION},
      {"VALUES", "partition_description", FACT_EXPRESSION}}},
    {"trigger",
     "event_object_table, trigger_name",
     "triggers WHERE trigger_schema",
     "",
     {EXACT("the moment", "CONCAT_WS(' ', action_timing, event_manipulation, action_order)"),
      PROGRAM("action_statement")}},
    {"view",
     "'', table_name",
     "views WHERE table_schema",
     "",
     {EXACT("the definer", "definer"),
      EXACT("SQL SECURITY", "security_type"),
      EXACT("CHECK OPTION", "check_option"),
      {"the query", "view_definition", FACT_EXPRESSION}}},
    {"routine",
     "'', CONCAT(routine_name, IF(routine_type = 'FUNCTION', '()', ''))",
     "routines WHERE routine_schema",
     "",
     {EXACT("SQL SECURITY", "security_type"), EXACT("deterministic", "is_deterministic"),
      EXACT("the data access", "sql_data_access"), COMMENT("routine_comment"),
      PROGRAM("routine_definition")}},
    {"signature of",
     "'', CONCAT(specific_name, IF(routine_type = 'FUNCTION', '()', ''))",
     "parameters WHERE specific_schema",
     "GROUP BY 1, 3",
     {{"the text",
       "GROUP_CONCAT(CONCAT_WS(' ', parameter_mode, parameter_name, dtd_identifier) ORDER BY "
       "ordinal_position)",
       FACT_BODY}}},
    {"event",
     "'', event_name",
     "events WHERE event_schema",
     "",
     {EXACT("the schedule",
            "CONCAT_WS(' ', execute_at, interval_value, interval_field, starts, ends, "
            "REPLACE(time_zone, 'SYSTEM', '+00:00'))"),
      EXACT("ON COMPLETION", "on_completion"), COMMENT("event_comment"),
      PROGRAM("event_definition")}},
};

struct reading {
    struct query_link *link;
    const struct choice *choice;
    const struct listing *listing;
    const char *databases; /* A list of string literals. */
    struct facts *facts;
};

/* Replaces a column's members and default member by the true ones (LISTING-1). The default of a
 * TIMESTAMP is taken from SHOW CREATE TABLE, because MySQL lists it in the time zone of the session
 * that has defined it. */
static bool column_correct(struct query_link *link, const struct server_table *table,
                           const char *name, const char **properties) {
    enum { AT_TYPE = 0, AT_DEFAULT = 6 };
    const int32_t column = table_find_column(&table->definition, slice_of_text(name));
    if (column < 0) return true;
    const struct column_type *type = &table->definition.columns[column].type;
    struct query_result shown = {.column_count = 2};
    if (type->member_count > 0) properties[AT_TYPE] = listing_members_text(type, link->arena);
    if (listing_loses_default(type) && properties[AT_DEFAULT][0] == '\'') {
        const char *exact;
        if (!listing_read_default(link, table, &table->definition.columns[column], &exact))
            return false;
        if (exact != NULL) properties[AT_DEFAULT] = exact;
    }
    if (link->is_tessera || type->kind != COLUMN_TIMESTAMP || properties[AT_DEFAULT][0] != '\'')
        return true;
    if (!query_fetch(link, &shown, "SHOW CREATE TABLE %s", table->title)) return false;
    const char *head = arena_printf(link->arena, "\n  %s ", query_name(link->arena, name));
    const char *line = shown.count > 0 ? strstr(shown.cells[1], head) : NULL;
    const char *quote = line != NULL ? strchr(line + strlen(head), '\'') : NULL;
    if (quote != NULL)
        properties[AT_DEFAULT] =
            arena_printf(link->arena, "'%.*s'", (int)strcspn(quote + 1, "'"), quote + 1);
    return true;
}

static bool subject_add(const struct reading *reading, const struct subject_kind *kind,
                        const char **cells) {
    struct arena *arena = reading->link->arena;
    const char *database = cells[0], *name = cells[2];
    const struct server_table *table = listing_find(reading->listing, database, cells[1]);
    struct fact fact = {.owner = facts_subject(arena, "database", database, NULL)};
    if (!choice_has_database(reading->choice, database)) return true;
    if (table == NULL && name[0] == '\0' && cells[1][0] == '\0') {
        fact = (struct fact){.subject = fact.owner};
    } else if (table == NULL) {
        if (cells[1][0] != '\0' || reading->choice->table != NULL) return true;
        fact.subject = facts_subject(arena, kind->name, database, name);
    } else if (name[0] == '\0') {
        fact.subject = facts_subject(arena, kind->name, database, table->name);
    } else {
        fact.owner = facts_subject(arena, "table", database, table->name);
        fact.subject =
            arena_printf(arena, "%s %s.%s", kind->name, table->title, query_name(arena, name));
        if (strcmp(kind->name, "column") == 0 &&
            !column_correct(reading->link, table, name, &cells[KEY_COLUMN_COUNT]))
            return false;
    }
    for (uint32_t i = 0; kind->properties[i].name != NULL; i++) {
        fact.property = kind->properties[i].name;
        fact.form = kind->properties[i].form;
        fact.value = cells[KEY_COLUMN_COUNT + i];
        facts_add(reading->facts, fact);
    }
    return true;
}

static bool kind_read(const struct reading *reading, const struct subject_kind *kind) {
    struct arena *arena = reading->link->arena;
    struct query_result rows = {.column_count = KEY_COLUMN_COUNT};
    struct buffer list = buffer_of(arena);
    /* A zero byte in a comment or a literal would hide the rest of the text. */
    for (uint32_t i = 0; kind->properties[i].name != NULL; i++, rows.column_count++)
        buffer_printf(&list,
                      kind->properties[i].form == FACT_EXACT ? ", %s"
                                                             : ", REPLACE(%s, '\\0', '\\\\0')",
                      kind->properties[i].expression);
    if (!query_fetch(reading->link, &rows, "SELECT%s, %s%s FROM information_schema.%s IN (%s) %s",
                     strrchr(kind->source, ' '), kind->names,
                     arena_text(arena, buffer_slice(&list)), kind->source, reading->databases,
                     kind->grouping))
        return false;
    for (size_t i = 0; i < rows.count; i++)
        if (!subject_add(reading, kind, &rows.cells[i * rows.column_count])) return false;
    return true;
}

bool server_facts_read(struct query_link *link, const struct choice *choice,
                       const struct listing *listing, struct facts *facts_out) {
    *facts_out = (struct facts){.arena = link->arena, .is_of_mysql = !link->is_tessera};
    struct buffer names = buffer_of(link->arena);
    for (uint32_t i = 0; i < listing->database_count; i++)
        buffer_printf(&names, "%s%s", i > 0 ? ", " : "",
                      query_string(link->arena, listing->databases[i]));
    const struct reading reading = {link, choice, listing,
                                    arena_text(link->arena, buffer_slice(&names)), facts_out};
    for (size_t k = 0; k < ARRAY_COUNT(kinds) && names.size > 0; k++)
        if (!kind_read(&reading, &kinds[k])) return false;
    return true;
}

/* ---- accounts ---- */

/* The hash of a password is hashed again, because a difference is printed. */
static const struct property account_properties[] = {
    EXACT("the plugin", "plugin"),
    EXACT("the password's digest", "LEFT(SHA2(authentication_string, 256), 8)"),
    EXACT("locked", "account_locked"),
    EXACT("expired", "password_expired"),
    EXACT("REQUIRE", "CONCAT_WS(', ', ssl_type, ssl_cipher, x509_issuer, x509_subject)"),
    EXACT("the list of limits",
          "CONCAT_WS(', ', max_questions, max_updates, max_connections, max_user_connections)"),
    EXACT("PASSWORD EXPIRE", "password_lifetime"),
    EXACT("PASSWORD HISTORY", "password_reuse_history"),
    EXACT("PASSWORD REUSE", "password_reuse_time"),
    EXACT("PASSWORD REQUIRE", "password_require_current"),
    EXACT("the attribute", "user_attributes -> '$.metadata'"),
};

/* Each grant and each default role is a subject of its own. */
static bool account_add(struct query_link *link, const char *const *cells, struct facts *facts) {
    struct arena *arena = link->arena;
    const char *user = query_string(arena, cells[0]), *host = query_string(arena, cells[1]);
    const char *account = arena_printf(arena, "account %s@%s", user, host);
    struct query_result lists[] = {{.column_count = 1}, {.column_count = 1}};
    if (!query_fetch(link, &lists[0], "SHOW GRANTS FOR %s@%s", user, host) ||
        !query_fetch(link, &lists[1],
                     "SELECT CONCAT('DEFAULT ROLE ', default_role_user, '@', default_role_host) "
                     "FROM mysql.default_roles WHERE user = %s AND host = %s",
                     user, host))
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(account_properties); i++)
        facts_add(facts, (struct fact){.subject = account,
                                       .property = account_properties[i].name,
                                       .value = cells[2 + i]});
    for (size_t k = 0; k < ARRAY_COUNT(lists); k++)
        for (uint32_t i = 0; i < lists[k].count; i++)
            facts_add(facts, (struct fact){.subject = arena_printf(arena, "%s, %s", account,
                                                                   lists[k].cells[i]),
                                           .owner = account,
                                           .property = "",
                                           .value = ""});
    return true;
}

bool server_facts_add_accounts(struct query_link *link, struct facts *facts) {
    struct query_result rows = {.column_count = 2 + ARRAY_COUNT(account_properties)};
    struct buffer list = buffer_of(link->arena);
    for (size_t i = 0; i < ARRAY_COUNT(account_properties); i++)
        buffer_printf(&list, ", %s", account_properties[i].expression);
    if (!query_fetch(link, &rows, "SELECT user, host%s FROM mysql.user WHERE " COPIED_ACCOUNTS,
                     arena_text(link->arena, buffer_slice(&list))))
        return false;
    for (size_t i = 0; i < rows.count; i++)
        if (!account_add(link, &rows.cells[i * rows.column_count], facts)) return false;
    return true;
}
