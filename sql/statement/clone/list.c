/* list.c: lists the definitions of a clone, and leads their references to it (CLONE-2). */
#include "base/grow.h"
#include "cluster/dictionary.h"
#include "cluster/past/dropped.h"
#include "cluster/table.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/common/error_reason.h"
#include "sql/common/foreign_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/install.h"
#include "sql/parse/lexer.h"
#include "sql/query/past.h"
#include "sql/statement/backup.h"
#include "sql/statement/clone/private.h"

static void item_add(struct clone *clone, struct backup_item item, struct slice table) {
    item.database = clone->source.schema;
    item.key = arena_copy(clone->arena, item.key);
    item.name = backup_item_name(item.kind, item.key);
    item.bytes = arena_copy(clone->arena, item.bytes);
    clone->items = array_grow(clone->arena, clone->items, clone->count, &clone->capacity,
                              sizeof *clone->items);
    clone->items[clone->count++] =
        (struct clone_item){.item = item, .table = arena_copy(clone->arena, table)};
}

static void warning_add(struct clone *clone, const char *format, struct slice name) {
    clone->warnings = array_grow(clone->arena, clone->warnings, clone->warning_count,
                                 &clone->warning_capacity, sizeof *clone->warnings);
    clone->warnings[clone->warning_count++] =
        slice_of_text(arena_printf(clone->arena, format, session_text(clone->session, name)));
}

/* ---- tables ---- */

static const struct schema *source_schema(const struct clone *clone) {
    return clone->past != NULL ? past_schema(clone->past) : clone->session->schema;
}

/* Returns the source's table of this name, or NULL if the clone gets none. */
static const struct table *source_table(const struct clone *clone, struct slice name) {
    const struct table *table = schema_table(source_schema(clone), clone->source.schema, name);
    return table != NULL && backup_lists_table(table->definition) ? table : NULL;
}

/* Returns the name under which a table is installed. No other session has the same staging name. */
static struct slice staging_name(const struct clone *clone, const struct table *table) {
    if (clone->purpose == CLONE_REVIVES) return clone_final_name(clone, table->definition->name);
    const uint64_t snapshot =
        clone->past != NULL ? past_point_of(clone->past)->timestamp : clone->snapshot.snapshot;
    return slice_of_text(arena_printf(clone->session->frame->arena, STAGING_PREFIX "-%llu-%u-%llu",
                                      (unsigned long long)snapshot, (unsigned)clone->session->id,
                                      (unsigned long long)table->definition->id));
}

/* Checks a foreign key that returns without its parent, which may have changed since the drop. */
static enum status parent_add(struct clone *clone, const struct table_definition *child,
                              const struct foreign_key_definition *key) {
    struct session *session = clone->session;
    const struct ast_name name = {.schema = key->database, .object = key->table};
    const enum status status = privilege_check_columns(session, PRIVILEGE(REFERENCES), &name,
                                                       key->parent_columns, key->part_count);
    if (status != STATUS_OK) return status;
    if (schema_table(session->schema, key->database, key->table) == NULL &&
        session->settings->checks_foreign_keys)
        return diagnostics_error_because(session->frame->diagnostics, ER_FK_CANNOT_OPEN_PARENT,
                                         session_text(session, key->table),
                                         "Bring it back first, or set foreign_key_checks = 0");
    clone->parents = array_grow(clone->arena, clone->parents, clone->parent_count,
                                &clone->parent_capacity, sizeof *clone->parents);
    clone->parents[clone->parent_count++] =
        (struct table_access){arena_copy(clone->arena, key->database),
                              arena_copy(clone->arena, key->table), TABLE_LOCK_WRITE};
    return install_check_parent(session, child, *key);
}

static enum status foreign_keys_map(struct clone *clone, struct table_definition *table) {
    struct foreign_key_definition *keys = arena_array(
        clone->session->frame->arena, struct foreign_key_definition, table->foreign_key_count);
    const bool copies = clone->purpose == CLONE_COPIES;
    enum status status = STATUS_OK;
    uint16_t count = 0;
    for (uint32_t i = 0; i < table->foreign_key_count && status == STATUS_OK; i++) {
        struct foreign_key_definition key = table->foreign_keys[i];
        if (clone_is_of_database(clone) ? slice_equal(key.database, table->database)
                                        : !copies && foreign_key_references(&key, table)) {
            const struct table *parent = source_table(clone, key.table);
            if (parent != NULL) key.table = staging_name(clone, parent);
            key.database = clone->target.schema;
        } else if (copies) {
            warning_add(clone, "The clone lacks the foreign key '%s', whose parent is outside it",
                        key.name);
            continue;
        } else {
            status = parent_add(clone, table, &key);
        }
        keys[count++] = key;
    }
    table->foreign_keys = keys;
    table->foreign_key_count = count;
    return status;
}

/* Gives a constraint the next generated name if another table has its name. */
static void constraint_rename(struct clone *clone, enum constraint_kind kind, struct slice name,
                              uint32_t *ordinal_io, uint32_t *last_io) {
    if (*ordinal_io != 0 || clone->replaces ||
        schema_constraint(clone->session->schema, clone->target.schema, kind, name) == 0)
        return;
    *ordinal_io = ++*last_io;
    warning_add(clone, "The constraint '%s' has a generated name now, because its own is taken",
                name);
}

static void constraints_rename(struct clone *clone, struct table_definition *table) {
    /* The definition is a private copy. */
    struct foreign_key_definition *keys = (struct foreign_key_definition *)table->foreign_keys;
    struct check_definition *checks = (struct check_definition *)table->checks;
    uint32_t last = 0;
    for (uint32_t i = 0; i < table->foreign_key_count; i++) last = MAX(last, keys[i].ordinal);
    for (uint32_t i = 0; i < table->check_count; i++) last = MAX(last, checks[i].ordinal);
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        constraint_rename(clone, CONSTRAINT_FOREIGN_KEY, keys[i].name, &keys[i].ordinal, &last);
    for (uint32_t i = 0; i < table->check_count; i++)
        constraint_rename(clone, CONSTRAINT_CHECK, checks[i].name, &checks[i].ordinal, &last);
}

/* A revived table keeps its stored form. Starts `bytes` as DDL_REVIVE_TABLE needs it. */
static enum status revived_describe(const struct clone *clone, const struct table *table,
                                    struct buffer *bytes, struct backup_item *item_out) {
    struct session *session = clone->session;
    struct buffer stored = buffer_of(bytes->arena);
    uint32_t next_index_id = 0;
    table_encode(table->definition, &stored);
    *item_out = (struct backup_item){
        .kind = ITEM_TABLE, .key = table->definition->name, .bytes = buffer_slice(&stored)};
    const enum status status = past_next_index_id(clone->past, table, bytes->arena, &next_index_id);
    buffer_append_le32(bytes, next_index_id);
    return status == STATUS_OK ? STATUS_OK : past_refuse(session, status);
}

static enum status table_add(struct clone *clone, const struct table *table) {
    struct session *session = clone->session;
    struct buffer bytes = buffer_of(session->frame->arena);
    struct table_definition *definition;
    struct backup_item item;
    enum status status =
        clone->past == NULL ? STATUS_OK : past_authorize(session, clone->past, table->definition);
    if (status == STATUS_OK)
        status = clone->purpose == CLONE_REVIVES ? revived_describe(clone, table, &bytes, &item)
                                                 : backup_describe_table(session, table, &item);
    if (status != STATUS_OK) return status;
    if (table_decode(item.bytes, bytes.arena, &definition) != STATUS_OK)
        return install_refuse(session);
    status = foreign_keys_map(clone, definition);
    definition->database = clone->target.schema;
    if (status == STATUS_OK && clone->purpose != CLONE_COPIES) {
        constraints_rename(clone, definition);
        if (!clone->replaces)
            status = ddl_foreign_keys_check_rename(session, definition, definition->database,
                                                   clone_final_name(clone, definition->name));
    }
    if (status != STATUS_OK) return status;
    /* No later step may take a parent with the old name of this table for the table itself. */
    definition->name = staging_name(clone, table);
    table_encode(definition, &bytes);
    item.bytes = buffer_slice(&bytes);
    item_add(clone, item, definition->name);
    return STATUS_OK;
}

/* ---- the text of views and stored programs ---- */

static bool has_dynamic_sql(struct slice text, uint32_t mode) {
    struct lexer lexer = lexer_of(text, 0, mode);
    for (struct token token; lexer.at < lexer.end && (token = lexer_next(&lexer)).size > 0;)
        if (slice_is_word(slice_of(token.data, token.size), "PREPARE")) return true;
    return false;
}

/* Replaces the source's database in *part_io, which ends the statement `text`. Only the parser can
 * tell that name from a table or an alias of the same name. A text that does not parse cannot
 * run. */
static enum status qualifiers_map(const struct clone *clone, struct slice text, uint32_t mode,
                                  struct slice *part_io) {
    struct session *session = clone->session;
    if (slice_equal(clone->source.schema, clone->target.schema)) return STATUS_OK;
    struct buffer out = buffer_of(session->frame->arena);
    struct parse_qualifiers found = {.database = clone->source.schema};
    const struct parse_input input = {.text = text,
                                      .mode = mode | PARSE_NO_PARAMETERS |
                                              (session->settings->parse_mode & PARSE_FOLD_NAMES),
                                      .qualifiers = &found,
                                      .waiter = session->waiter};
    struct parse_result result;
    const enum status status = parse_statement(out.arena, &input, &result);
    if (status == STATUS_INVALID || status == STATUS_UNSUPPORTED) return STATUS_OK;
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    uint32_t *sizes = arena_alloc_zeroed(out.arena, (text.size + 1) * sizeof *sizes);
    for (uint32_t i = 0; i < found.count; i++) {
        const size_t at = (size_t)(found.items[i].data - text.data);
        CHECK(at < text.size);
        sizes[at] = (uint32_t)found.items[i].size;
    }
    for (size_t at = text.size - part_io->size; at < text.size; at += MAX(sizes[at], 1u)) {
        if (sizes[at] > 0)
            quote_name(&out, clone->target.schema);
        else
            buffer_append_byte(&out, text.data[at]);
    }
    *part_io = buffer_slice(&out);
    return STATUS_OK;
}

static enum status view_map(const struct clone *clone, struct backup_item *item_io) {
    struct session *session = clone->session;
    struct view view;
    if (!view_decode(item_io->bytes, session->frame->arena, &view)) return install_refuse(session);
    const enum status status = qualifiers_map(clone, view.text, 0, &view.text);
    if (status != STATUS_OK) return status;
    item_io->bytes = view_encode(&view, session->frame->arena);
    return privilege_check_table(session, PRIVILEGE(SHOW_VIEW), item_io->database, item_io->name);
}

/* The clone shows the text of a program, so the account must be able to see it in the source. */
static enum status program_authorize(struct session *session, struct slice database,
                                     const struct stored_routine *program) {
    if (program->kind == AST_TRIGGER)
        return privilege_check_table(session, PRIVILEGE(TRIGGER), database, program->table);
    if (program->kind == AST_EVENT)
        return privilege_check_database(session, PRIVILEGE(EVENT), database);
    return info_sees_routine_text(session, program)
               ? STATUS_OK
               : privilege_check_global(session, PRIVILEGE(SHOW_ROUTINE));
}

/* As in RENAME TABLE, a trigger cannot follow its table into another database. */
static bool trigger_may_return(struct clone *clone, const struct stored_routine *trigger) {
    struct stored_triggers others;
    uint32_t place;
    if (clone_is_of_database(clone)) return true;
    if (!slice_equal(clone->source.schema, clone->target.schema))
        warning_add(clone, "The trigger '%s' is left out, because it is of another database",
                    trigger->name);
    else if (trigger_find(clone->session, clone->target.schema, trigger->name, &others, &place))
        warning_add(clone, "The trigger '%s' is left out, because its name is taken",
                    trigger->name);
    else
        return true;
    return false;
}

static enum status programs_map(struct clone *clone, struct backup_item *item_io) {
    struct session *session = clone->session;
    struct buffer out = buffer_of(session->frame->arena);
    struct stored_routine program;
    for (struct reader reader = reader_of(item_io->bytes); reader_left(&reader) > 0;) {
        if (!routine_decode(&reader, out.arena, &program)) return install_refuse(session);
        const uint32_t mode = settings_parse_mode_of(program.sql_mode);
        enum status status = program_authorize(session, item_io->database, &program);
        if (status == STATUS_OK)
            status = qualifiers_map(clone, routine_show_create(&program, out.arena), mode,
                                    &program.body);
        if (status != STATUS_OK) return status;
        if (program.kind == AST_TRIGGER && !trigger_may_return(clone, &program)) continue;
        if (!slice_equal(clone->source.schema, clone->target.schema) &&
            has_dynamic_sql(program.body, mode))
            warning_add(clone, "The dynamic SQL of '%s' is unchanged, so it may name the source",
                        program.name);
        routine_encode(&program, &out);
    }
    item_io->bytes = buffer_slice(&out);
    return STATUS_OK;
}

/* Checks the privileges now, so that no refusal comes after the rows are copied. */
static enum status object_add(struct clone *clone, struct backup_item item) {
    struct session *session = clone->session;
    if (!install_kind_of(item.database, item.key, &item.kind) || item.kind < ITEM_VIEW)
        return STATUS_OK;
    item.name = backup_item_name(item.kind, item.key);
    const struct table *table = item.kind == ITEM_TRIGGERS ? source_table(clone, item.name) : NULL;
    if (item.kind == ITEM_TRIGGERS && table == NULL) return STATUS_OK;
    enum status status =
        item.kind == ITEM_VIEW ? view_map(clone, &item) : programs_map(clone, &item);
    if (item.bytes.size == 0) return status;
    const struct slice key = table == NULL ? item.key
                                           : routine_key(session->frame->arena, AST_TRIGGER,
                                                         clone_final_name(clone, item.name));
    const struct pack_change change = {DDL_ADD_OBJECT, 0, clone->target.schema, key, item.bytes};
    if (status == STATUS_OK) status = install_authorize(session, &change);
    if (status == STATUS_OK)
        item_add(clone, item, table == NULL ? SLICE_EMPTY : staging_name(clone, table));
    return status;
}

/* ---- the list ---- */

/* Frees the memory that one entry has needed, and lets other fibers run. */
static enum status entry_end(struct session *session, enum status status) {
    waiter_count(session->waiter, session->frame->arena->used_bytes);
    arena_reset(session->frame->arena);
    if (status != STATUS_OK || !waiter_must_stop(session->waiter)) return status;
    return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
}

static enum status database_list(struct clone *clone) {
    struct session *session = clone->session;
    const struct slice database = clone->source.schema;
    struct backup_item item = {.database = database};
    struct schema_cursor tables = {0}, objects = {0};
    enum status status = STATUS_OK;
    while (status == STATUS_OK &&
           schema_next_table(source_schema(clone), database, &tables, &item.key)) {
        const struct table *table = source_table(clone, item.key);
        if (table != NULL) status = entry_end(session, table_add(clone, table));
    }
    while (status == STATUS_OK &&
           schema_next_object(source_schema(clone), database, &objects, &item.key, &item.bytes))
        status = entry_end(session, object_add(clone, item));
    return status;
}

static enum status table_list(struct clone *clone) {
    struct session *session = clone->session;
    const struct ast_name *name = &clone->source;
    const struct table *table = source_table(clone, name->object);
    struct backup_item triggers = {
        .database = name->schema,
        .key = routine_key(session->frame->arena, AST_TRIGGER, name->object)};
    struct view view;
    if (table != NULL) {
        const enum status status = table_add(clone, table);
        if (status != STATUS_OK || clone->purpose == CLONE_COPIES || clone->replaces ||
            !schema_object(source_schema(clone), name->schema, triggers.key, &triggers.bytes))
            return status;
        return object_add(clone, triggers);
    }
    const char *database = session_text(session, name->schema);
    const char *object = session_text(session, name->object);
    if (view_find(session, name->schema, name->object, &view))
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_OBJECT, database, object,
                                 "BASE TABLE");
    return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE, database, object);
}

enum status clone_list(struct clone *clone) {
    struct session *session = clone->session;
    if (!schema_object(source_schema(clone), clone->source.schema, SLICE_EMPTY, &clone->options))
        return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                                 session_text(session, clone->source.schema));
    clone->options = arena_copy(clone->arena, clone->options);
    clone->count = clone->warning_count = clone->parent_count = 0;
    frame_push(session);
    frame_take_arena(session);
    const enum status status =
        clone_is_of_database(clone) ? database_list(clone) : table_list(clone);
    frame_pop(session);
    return status;
}
