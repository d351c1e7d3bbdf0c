/* metrics.c: renders the status of a host's daemons in Prometheus's text format.
 *
 * Each line of metrics.def names a JSON document and a path in it. The steps of a path are:
 *
 *     a.b        the member b of the member a
 *     a.*        each member of the object a. Its name becomes the value of the metric's label.
 *     a[k]       each element of the array a. Its member k becomes the value of the label.
 *     a=text     1 if a is that text, and otherwise 0
 *
 * At the end of a path, a boolean counts as 0 or 1 and an array as its length. A string becomes the
 * label of the value 1. A path that ends in "_us" has microseconds, which are printed as seconds.
 *
 *   (METRICS-1) A value that a daemon has not reported has no sample. So a daemon that is down, or
 *       that runs an older release, never shows a false 0.
 *   (METRICS-2) Labels come only from fixed lists, and from the names of daemons, shards,
 *       replication channels and databases with a quota. No table, account, statement or row is
 *       named, and no workload adds series.
 *   (METRICS-3) The public text has no name that a user has chosen. It omits the series of
 *       databases, and numbers the channels, so that their alerts work without a login.
 */
#include "tool/status/metrics/metrics.h"

#include <inttypes.h>

#include "row/json/json_histogram.h"
#include "tool/status/disk_note.h"
#include "tool/status/etcd_note.h"

/* The buckets of a histogram end at each power of two of microseconds, from 16 us to 67 s. */
enum { BOUND_BIT_FIRST = 4, BOUND_BIT_LAST = 26, US_PER_S = 1000000 };
static_assert((int)BOUND_BIT_LAST <= (int)HISTOGRAM_TOP_BIT, "each bound is exact");

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM };
enum metric_source {
    SOURCE_REPLY,         /* The status reply of each daemon. */
    SOURCE_FINDINGS,      /* The result of findings_of for each daemon. */
    SOURCE_CONFIGURATION, /* The reply with the newest configuration. */
    SOURCE_BACKUPS,       /* The result of backups_describe. */
};

static const struct metric {
    const char *name;
    enum metric_type type;
    enum metric_source source;
    const char *path, *label, *help;
} metrics[] = {
#define METRIC(name, type, source, path, label, help)                                              \
    {"tessera_" name, METRIC_##type, SOURCE_##source, path, label, help},
#include "tool/status/metrics/metrics.def"
#undef METRIC
};

/* ---- what the tool concludes about a daemon ---- */

static void findings_add_shards(const struct json *reply, struct json_builder *findings) {
    const struct json *shards = json_get(reply, "shards");
    struct json_builder list = json_build_array(findings->arena);
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        struct json_builder shard = json_build_object(findings->arena);
        const uint64_t primary = json_get_number(&shards->items[i], "primary");
        json_add_number(&shard, "shard", json_get_number(&shards->items[i], "shard"));
        json_add_bool(&shard, "is_primary_live", list_has(json_get(reply, "live"), primary));
        json_add(&list, NULL, &shard.value);
    }
    json_add(findings, "shards", &list.value);
}

static struct json findings_of(const struct node_state *node, struct arena *arena) {
    const struct json *meta = json_get(node->reply, "meta"),
                      *store = json_get(node->reply, "store");
    struct json_builder findings = json_build_object(arena);
    json_add_bool(&findings, "is_up", node->reply != NULL);
    json_add_bool(&findings, "serves",
                  strcmp(node->state, "serving") == 0 || strcmp(node->state, "spare") == 0);
    if (store != NULL) {
        json_add_number(&findings, "disk_used_bytes", node_disk_bytes(node));
        json_add_bool(&findings, "is_disk_full", disk_note_is_full(store));
        json_add_bool(&findings, "is_damaged", disk_note_is_damaged(store));
    }
    if (node_serves_history(node)) {
        json_add(&findings, "history_us", json_get(store, "history_us"));
        json_add(&findings, "history_points", json_get(store, "history_points"));
    }
    if (meta == NULL) return findings.value;
    const bool is_leading = !json_is_text(json_get(meta, "state"), "standby");
    json_add_bool(&findings, "is_leading", is_leading);
    json_add_bool(&findings, "has_leader", is_leading || json_get_number(meta, "leader") != 0);
    if (is_leading) findings_add_shards(node->reply, &findings);
    if (json_get(node->reply, "etcd") != NULL)
        json_add_number(&findings, "failing_etcd_members", etcd_note_failing_count(node->reply));
    return findings.value;
}

/* ---- samples ---- */

struct family {
    const struct metric *metric;
    struct buffer *out;
    enum metrics_audience audience;
    bool has_header;
};

/* Returns the list of labels with one more. */
static const char *labels_with(const char *labels, const char *name, struct slice value,
                               struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "%s%s%s=\"", labels, labels[0] == '\0' ? "" : ",", name);
    for (size_t i = 0; i < value.size; i++) {
        const uint8_t byte = value.data[i];
        if (byte == '\\' || byte == '"' || byte == '\n') buffer_append_byte(&out, '\\');
        buffer_append_byte(&out, byte == '\n' ? 'n' : byte);
    }
    buffer_append_byte(&out, '"');
    return arena_text(arena, buffer_slice(&out));
}

/* Prints a sample up to its value. */
static void sample_begin(struct family *family, const char *suffix, const char *labels) {
    static const char *const type_names[] = {"counter", "gauge", "histogram"};
    const struct metric *metric = family->metric;
    if (!family->has_header)
        buffer_printf(family->out, "# HELP %s %s\n# TYPE %s %s\n", metric->name, metric->help,
                      metric->name, type_names[metric->type]);
    family->has_header = true;
    if (labels[0] == '\0')
        buffer_printf(family->out, "%s%s ", metric->name, suffix);
    else
        buffer_printf(family->out, "%s%s{%s} ", metric->name, suffix, labels);
}

static void sample_count(struct family *family, const char *suffix, const char *labels,
                         uint64_t count) {
    sample_begin(family, suffix, labels);
    buffer_printf(family->out, "%" PRIu64 "\n", count);
}

static const char *seconds_text(uint64_t us, struct arena *arena) {
    return arena_printf(arena, "%" PRIu64 ".%06" PRIu64, us / US_PER_S, us % US_PER_S);
}

static void sample_seconds(struct family *family, const char *suffix, const char *labels,
                           uint64_t us) {
    sample_begin(family, suffix, labels);
    buffer_printf(family->out, "%s\n", seconds_text(us, family->out->arena));
}

static void sample_histogram(struct family *family, const char *labels, const struct json *value) {
    struct arena *arena = family->out->arena;
    struct histogram histogram = {0};
    json_merge_histogram(value, &histogram);
    const uint64_t count = histogram_count(&histogram);
    for (uint32_t bit = BOUND_BIT_FIRST; bit <= BOUND_BIT_LAST; bit++) {
        const uint64_t bound_us = UINT64_C(1) << bit;
        const struct slice bound = slice_of_text(seconds_text(bound_us, arena));
        sample_count(family, "_bucket", labels_with(labels, "le", bound, arena),
                     histogram_count_below(&histogram, bound_us));
    }
    sample_count(family, "_bucket", labels_with(labels, "le", SLICE_LITERAL("+Inf"), arena), count);
    sample_seconds(family, "_sum", labels, histogram.sum_us);
    sample_count(family, "_count", labels, count);
}

/* ---- paths ---- */

/* Follows the members at the start of *path_io, up to its first "*", "[" or "=". */
static const struct json *path_follow(const struct json *value, const char **path_io,
                                      struct arena *arena) {
    for (;;) {
        *path_io += strspn(*path_io, ".");
        const size_t size = strcspn(*path_io, ".*[=");
        if (size == 0) return value;
        value = json_get(value, arena_text(arena, slice_of(*path_io, size)));
        *path_io += size;
    }
}

/* Prints the value at the rest of a path, which has no "*" or "[". */
static void family_print_value(struct family *family, const char *labels, const struct json *value,
                               const char *path) {
    const struct metric *metric = family->metric;
    struct arena *arena = family->out->arena;
    const char *last_word = strrchr(metric->path, '_');
    value = path_follow(value, &path, arena);
    if (value == NULL) return; /* METRICS-1 */
    if (metric->type == METRIC_HISTOGRAM)
        sample_histogram(family, labels, value);
    else if (path[0] == '=')
        sample_count(family, "", labels, json_is_text(value, path + 1));
    else if (value->kind == JSON_STRING && metric->label != NULL)
        sample_count(family, "", labels_with(labels, metric->label, value->text, arena), 1);
    else if (value->kind == JSON_ARRAY)
        sample_count(family, "", labels, value->count);
    else if (last_word != NULL && strcmp(last_word, "_us") == 0)
        sample_seconds(family, "", labels, json_as_number(value));
    else
        sample_count(family, "", labels, value->kind == JSON_TRUE ? 1 : json_as_number(value));
}

static struct slice label_of(const struct json *value, struct arena *arena) {
    if (value != NULL && value->kind == JSON_STRING) return value->text;
    return slice_of_text(arena_printf(arena, "%" PRIu64, json_as_number(value)));
}

static void family_print(struct family *family, const char *labels, const struct json *document) {
    struct arena *arena = family->out->arena;
    const char *path = family->metric->path;
    const struct json *value = path_follow(document, &path, arena);
    if (path[0] != '*' && path[0] != '[') {
        family_print_value(family, labels, value, path);
        return;
    }
    const bool is_object = path[0] == '*';
    if (value == NULL || value->kind != (is_object ? JSON_OBJECT : JSON_ARRAY)) return;
    const char *step_end = is_object ? path : strchr(path, ']');
    const char *key =
        is_object ? NULL : arena_text(arena, slice_of(path + 1, (size_t)(step_end - path - 1)));
    const bool is_public = family->audience == METRICS_PUBLIC; /* METRICS-3 */
    if (is_public && strcmp(family->metric->label, "database") == 0) return;
    for (uint32_t i = 0; i < value->count; i++) {
        const struct json *item = &value->items[i];
        struct slice name = is_object ? item->key : label_of(json_get(item, key), arena);
        if (is_public && strcmp(family->metric->label, "channel") == 0)
            name = slice_of_text(arena_printf(arena, "#%" PRIu32, i + 1));
        family_print_value(family, labels_with(labels, family->metric->label, name, arena), item,
                           step_end + 1);
    }
}

/* ---- the whole text ---- */

struct scraped_daemon {
    const char *labels;
    const struct json *reply;
    struct json findings;
};

struct slice metrics_text(struct status_report *report, enum metrics_audience audience) {
    struct arena *arena = &report->arena;
    struct scraped_daemon *daemons = arena_array(arena, struct scraped_daemon, report->count);
    uint32_t count = 0;
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++) {
        if (node->is_remote) continue;
        const char *labels = labels_with("", "node", slice_of_text(node->name), arena);
        const char *role = deployment_role_name(&report->deployment, &node->node);
        labels = labels_with(labels, "role", slice_of_text(role), arena);
        daemons[count++] = (struct scraped_daemon){labels, node->reply, findings_of(node, arena)};
    }
    struct buffer out = buffer_of(arena);
    for (const struct metric *metric = metrics; metric < metrics + ARRAY_COUNT(metrics); metric++) {
        struct family family = {.metric = metric, .out = &out, .audience = audience};
        switch (metric->source) {
        case SOURCE_REPLY:
            for (uint32_t i = 0; i < count; i++)
                family_print(&family, daemons[i].labels, daemons[i].reply);
            break;
        case SOURCE_FINDINGS:
            for (uint32_t i = 0; i < count; i++)
                family_print(&family, daemons[i].labels, &daemons[i].findings);
            break;
        case SOURCE_CONFIGURATION: family_print(&family, "", report->newest); break;
        case SOURCE_BACKUPS: family_print(&family, "", report->backups); break;
        }
    }
    return buffer_slice(&out);
}
