/* dictionary_checker.c: compares the SQL daemons' copies of the dictionary by their hashes. */
#include "sim/checker/dictionary_checker.h"

#include "wire/configuration.h"

#include "base/hash.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "wire/step.h"

static uint64_t database_hash(const struct schema *schema, struct slice database, uint64_t hash) {
    struct schema_cursor tables = {0}, objects = {0};
    struct slice name, bytes;
    hash = hash_bytes_seeded(database, hash);
    while (schema_next_table(schema, database, &tables, &name)) {
        const struct table_definition *table = schema_table(schema, database, name)->definition;
        const uint64_t numbers[] = {table->id, table->schema_version, table->options};
        hash = hash_bytes_seeded(slice_of(numbers, sizeof numbers), hash_bytes_seeded(name, hash));
    }
    while (schema_next_object(schema, database, &objects, &name, &bytes))
        hash = hash_bytes_seeded(bytes, hash_bytes_seeded(name, hash));
    return hash;
}

void dictionary_checker_compare(struct dictionary_checker *checker, struct history *history,
                                const struct cluster *cluster) {
    const struct schema *schema = cluster == NULL ? NULL : schema_current(cluster);
    if (schema == NULL) return;
    struct dictionary_digest digest = {.version = schema_version(schema)};
    struct schema_cursor cursor = {0};
    for (struct slice database; schema_next_database(schema, &cursor, &database);)
        digest.hash = database_hash(schema, database, digest.hash);
    struct dictionary_digest *known =
        &checker->digests[digest.version % DICTIONARY_CHECKER_VERSIONS];
    if (known->version == digest.version && known->hash != digest.hash)
        history_violation(history, FOUND_DICTIONARY, "two copies of dictionary version %u differ",
                          digest.version);
    *known = digest;
}

void dictionary_checker_observe(struct dictionary_checker *checker, struct history *history,
                                const struct effects *effects) {
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message *sent = effects->list[i].message;
        if (sent->header.kind == MESSAGE_DICTIONARY_WRITE && sent->header.shard == SHARD_SYSTEM) {
            checker->write_count++;
            checker->written_to = sent->header.to_node;
        }
        if (sent->header.kind != MESSAGE_DICTIONARY) continue;
        if (sent->dictionary.version < checker->published)
            history_violation(history, FOUND_DICTIONARY,
                              "the dictionary went back from version %u to %u", checker->published,
                              sent->dictionary.version);
        checker->published = MAX(checker->published, sent->dictionary.version);
    }
}
