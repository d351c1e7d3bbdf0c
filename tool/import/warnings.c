/* warnings.c: the differences that an application may notice after an import that succeeds.
 *
 * The cluster accepts all of these definitions, so trying them, as definitions.c does, cannot tell
 * how they behaved on the source. Each warning is printed once, with a count of its objects.
 */
#include "base/grow.h"
#include "tool/import/import.h"

enum { NAMED_OBJECTS_MAX = 10 };

void warnings_note(struct importer *import, const char *text) {
    for (uint32_t i = 0; i < import->note_count; i++)
        if (strcmp(import->notes[i], text) == 0) return;
    import->notes = array_grow(import->arena, import->notes, import->note_count,
                               &import->note_capacity, sizeof *import->notes);
    import->notes[import->note_count++] = text;
    report_line(arena_printf(import->arena, "  note: %s", text));
}

void warnings_print_one(struct importer *import, const char *text, const char *const *titles,
                        uint32_t title_count) {
    struct buffer names = buffer_of(import->arena);
    import->warning_count++;
    report_line(arena_printf(import->arena, "  warning: %s", text));
    if (title_count == 0) return;
    buffer_printf(&names, "    %u object%s", title_count, title_count == 1 ? "" : "s");
    for (uint32_t i = 0; i < title_count && i < NAMED_OBJECTS_MAX; i++)
        buffer_printf(&names, "%s %s", i == 0 ? ":" : ",", titles[i]);
    if (title_count > NAMED_OBJECTS_MAX)
        buffer_printf(&names, " and %u more", title_count - NAMED_OBJECTS_MAX);
    report_line(arena_text(import->arena, buffer_slice(&names)));
}

/* ---- tables ---- */

/* A table matches if its CREATE TABLE has both phrases outside of quotes. */
static const struct table_rule {
    const char *phrase, *other_phrase, *text;
} table_rules[] = {
    {" ENGINE=MyISAM", NULL,
     "MyISAM tables become transactional. ROLLBACK and a failed statement undo their changes, and "
     "their writers hold row locks until the commit and can deadlock."},
    {" ENGINE=MEMORY", NULL,
     "MEMORY tables become transactional and durable. ROLLBACK undoes their changes, and a restart "
     "does not empty them."},
    {" ENGINE=MyISAM", "\n  FULLTEXT KEY ",
     "FULLTEXT keys of MyISAM tables get InnoDB's rules, so MATCH finds other rows in another "
     "order. By default, words of three letters count, there are far fewer stopwords, and a word "
     "in half of the rows still matches."},
    {" ROW_FORMAT=COMPRESSED", NULL,
     "ROW_FORMAT=COMPRESSED has no effect, so the rows may need more space than on MySQL."},
};

static bool has_phrase(const char *statement, const char *phrase) {
    return phrase == NULL || *shown_find(statement, phrase) != '\0';
}

/* A source that is a cluster already behaves like the target. */
void warnings_print(struct importer *import) {
    const struct import_catalog *catalog = &import->catalog;
    const char **titles = arena_array(import->arena, const char *, catalog->object_count);
    for (size_t k = 0; k < ARRAY_COUNT(table_rules) && !import->source.is_tessera; k++) {
        const struct table_rule *rule = &table_rules[k];
        uint32_t count = 0;
        for (uint32_t i = 0; i < catalog->object_count; i++) {
            const struct import_object *object = &catalog->objects[i];
            if (object->kind == OBJECT_TABLE && has_phrase(object->statement, rule->phrase) &&
                has_phrase(object->statement, rule->other_phrase))
                titles[count++] = object->title;
        }
        if (count > 0) warnings_print_one(import, rule->text, titles, count);
    }
}

/* ---- the server ---- */

/* Names prove nothing, because SYSTEM means another zone on each server. Both servers therefore
 * convert the same 10,000 moments, which span the range of a TIMESTAMP. */
bool warnings_compare_zones(struct importer *import, const char *zone, bool *are_same_out) {
    const char *there, *here,
        *query = arena_printf(
            import->arena,
            "WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 9) "
            "SELECT SUM(CRC32(TO_SECONDS(CONVERT_TZ(TIMESTAMP '1970-01-02 00:00:00' + INTERVAL "
            "59 * (a.n * 1000 + b.n * 100 + c.n * 10 + d.n) HOUR, '+00:00', %s)))) "
            "FROM s a, s b, s c, s d",
            zone);
    if (!query_value(&import->source, &there, "%s", query) ||
        !query_value(&import->target, &here, "%s", query))
        return false;
    *are_same_out = strcmp(there, here) == 0;
    return true;
}
