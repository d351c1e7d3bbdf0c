/* fuzz_restore.c: restores forged definitions and rows into a simulated cluster, and uses what the
 * restore has accepted. No input may crash it.
 *
 * The first byte chooses one item or file of a real backup. Each further three bytes are an offset
 * and the bits to flip there, so that most inputs get past the first checks.
 */
#include "row/table/backup_item.h"
#include "sql/session/session.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/sql/session_world.h"

/* The simulated cluster keeps its logs in memory, so it is replaced after this many inputs. */
#define WORLD_INPUTS_MAX 200
#define PARTS_MAX        32

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const definitions[] = {
    "SET foreign_key_checks = 0",
    "CREATE TABLE t (a INT DEFAULT (1 + 1), s VARCHAR(9) UNIQUE, j JSON, e ENUM('x', 'y'), "
    "g INT AS (a * 2), p POINT, FULLTEXT (s), KEY ((a + 1)), KEY (g), CHECK (a > 0), "
    "KEY (a, (CAST(j AS UNSIGNED ARRAY))), FOREIGN KEY (s) REFERENCES x (s)) ROW_FORMAT COMPACT",
    "CREATE TABLE u (a INT AUTO_INCREMENT PRIMARY KEY, d DATETIME DEFAULT NOW()) PARTITION BY "
    "RANGE (a + 1) (PARTITION p VALUES LESS THAN (3), PARTITION q VALUES LESS THAN MAXVALUE)",
    "INSERT INTO t (s, j, e, p) VALUES ('red fox', '[1, 2]', 'y', POINT(1, 2)), ('fox', '1', 1, "
    "NULL)",
    "INSERT INTO u () VALUES (), (), ()",
    "CREATE VIEW v (b) AS SELECT a FROM t",
    "CREATE FUNCTION f(n INT) RETURNS CHAR(3) DETERMINISTIC RETURN n",
    "CREATE PROCEDURE p(INOUT n INT) SET n = 1",
    "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.a = 3",
    "CREATE EVENT e ON SCHEDULE EVERY 1 MONTH STARTS '2037-01-01' DO DO 1",
    "CREATE USER ann",
    "GRANT SELECT (a) ON t TO ann",
    "GRANT EXECUTE ON PROCEDURE p TO ann",
    "CREATE TABLESPACE s ADD DATAFILE 's.ibd'",
    "CREATE TABLE mysql.tessera_restore_1 (n INT)",
    "CALL mysql.tessera_backup_begin(1)",
};
static const char *const uses[] = {
    "USE copy",
    "SHOW CREATE TABLE t",
    "SHOW CREATE TABLE u",
    "SELECT *, ST_AsText(p) FROM t WHERE MATCH (s) AGAINST ('fox')",
    "SELECT * FROM t WHERE a = 2 AND 1 MEMBER OF (j)",
    "INSERT INTO t (s, j) VALUES ('new', '[5]')",
    "INSERT INTO u () VALUES ()",
    "UPDATE t SET a = a + 1",
    "DELETE FROM u WHERE a < 3",
    "ALTER TABLE t ADD z INT FIRST, FORCE",
    "ALTER TABLE u ADD KEY (d)",
    "SELECT f(b) FROM v",
    "CALL p(@n)",
    "SHOW EVENTS",
    "SHOW TRIGGERS",
    "SELECT * FROM information_schema.routines JOIN information_schema.parameters",
    "SHOW GRANTS FOR ann",
    "SHOW CREATE USER ann",
    "DROP DATABASE copy",
};

static struct {
    struct session_world *world;
    struct chunks chunks;
    struct arena arena;
    struct part {
        const char *call;
        struct slice bytes;
    } parts[PARTS_MAX];
    uint32_t part_count;
    unsigned long long cluster_id, snapshot;
    struct slice unsent;
    bool is_recording, has_failed;
} state;

static void part_add(const char *call, struct slice bytes) {
    CHECK(state.part_count < PARTS_MAX);
    state.parts[state.part_count++] = (struct part){call, arena_copy(&state.arena, bytes)};
}

static enum status on_row(struct result_sink *sink, const struct value *values, uint32_t count) {
    (void)sink;
    if (!state.is_recording || value_is_null(&values[0])) return STATUS_OK;
    struct reader reader = reader_of(value_slice(&values[0]));
    struct backup_item item;
    if (count > 1) part_add(NULL, value_slice(&values[0]));
    if (count > 1 || !backup_item_decode(&reader, &item)) return STATUS_OK;
    if (item.kind == ITEM_CLUSTER) state.cluster_id = item.number;
    if (item.kind == ITEM_SNAPSHOT) state.snapshot = item.number;
    if (item.kind < ITEM_TABLESPACES) return STATUS_OK;
    part_add(slice_equal(item.database, SYSTEM_DATABASE)
                 ? "CALL mysql.tessera_restore_item('', 'mysql', '', 0)"
                 : "CALL mysql.tessera_restore_item('tessera_restore_1', 'copy', '', 0)",
             value_slice(&values[0]));
    return STATUS_OK;
}

static void on_columns(struct result_sink *sink, const struct result_column *columns,
                       uint32_t count) {
    (void)sink, (void)columns, (void)count;
}

static void on_end(struct result_sink *sink, const struct result_end *end) {
    (void)sink, (void)end;
}

static void on_ok(struct result_sink *sink, const struct result_ok *ok) { (void)sink, (void)ok; }

static void on_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                     struct slice message) {
    (void)sink, (void)number, (void)sqlstate, (void)message;
    state.has_failed = true;
}

static enum status on_open(struct result_sink *sink, struct slice name) {
    (void)sink, (void)name;
    return STATUS_OK;
}

static enum status on_read(struct result_sink *sink, struct slice *piece_out) {
    (void)sink;
    *piece_out = state.unsent;
    state.unsent = SLICE_EMPTY;
    return STATUS_OK;
}

static void run(const char *text) {
    struct result_sink sink = {on_columns, on_row, on_end, on_ok, on_error, on_open, on_read};
    session_query(session_world_session(state.world, 0), slice_of_text(text), &sink);
}

static void back_up(void *argument) {
    (void)argument;
    state.is_recording = true;
    for (size_t i = 0; i < ARRAY_COUNT(definitions); i++) run(definitions[i]);
    for (uint32_t i = 0, count = state.part_count; i < count; i++) {
        struct reader reader = reader_of(state.parts[i].bytes);
        struct backup_item item;
        if (!backup_item_decode(&reader, &item) || !item_is_table(&item)) continue;
        run(arena_printf(&state.arena,
                         "CALL mysql.tessera_backup_rows(%llu, %llu, %u, '', '', 9999)",
                         state.cluster_id, state.snapshot, (unsigned)item.number));
        state.parts[state.part_count - 1].call = arena_printf(
            &state.arena, "CALL mysql.tessera_restore_rows('copy', '%c')", item.name.data[0]);
    }
    state.is_recording = false;
}

static void restore(void *argument) {
    const struct slice input = *(const struct slice *)argument;
    run("CREATE DATABASE copy");
    run("DROP USER ann");
    for (uint32_t i = 0; i < state.part_count; i++) {
        const struct slice bytes = state.parts[i].bytes;
        uint8_t *forged = memcpy(arena_alloc(&state.arena, bytes.size), bytes.data, bytes.size);
        for (size_t at = 1; at + 3 <= input.size && input.data[0] % state.part_count == i; at += 3)
            forged[load_le16(input.data + at) % bytes.size] ^= input.data[at + 2];
        state.unsent = slice_of(forged, bytes.size);
        run(state.parts[i].call);
    }
    for (size_t i = 0; i < ARRAY_COUNT(uses); i++) run(uses[i]);
}

static void world_open(void) {
    struct slice no_edits = SLICE_EMPTY;
    if (state.world != NULL) {
        session_world_close(state.world);
        arena_close(&state.arena);
    }
    memset(&state, 0, sizeof state);
    state.world = session_world_open();
    state.chunks = chunks_open();
    arena_open(&state.arena, &state.chunks.source, 0);
    sql_pool_run(session_world_pool(state.world), back_up, NULL);
    sql_pool_run(session_world_pool(state.world), restore, &no_edits);
    CHECK(!state.has_failed); /* Otherwise the inputs would reach nothing. */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static uint32_t input_count;
    struct slice input = slice_of(data, size);
    if (input_count++ % WORLD_INPUTS_MAX == 0) world_open();
    sql_pool_run(session_world_pool(state.world), restore, &input);
    return 0;
}
