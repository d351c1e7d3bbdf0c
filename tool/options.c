/* options.c: the definitions of the options that several commands have, each with a help text
 * of its own. */
#include "tool/tool.h"

struct setting tool_size_setting(enum tool_size size, uint64_t *value, const char *help) {
    static const struct {
        const char *name;
        uint64_t greatest;
    } sizes[] = {
        [TOOL_SIZE_STORAGE] = {"storage", HOST_STORAGE_NODES_MAX},
        [TOOL_SIZE_REPLICAS] = {"replicas", REPLICAS_MAX},
        [TOOL_SIZE_SHARDS] = {"shards", SHARDS_MAX},
        [TOOL_SIZE_META] = {"meta", META_NODES_MAX},
        [TOOL_SIZE_SQL] = {"sql", DEPLOYMENT_SQL_MAX},
        [TOOL_SIZE_HOSTS] = {"hosts", HOST_STORAGE_NODES_MAX},
        [TOOL_SIZE_MEMORY] = {"memory", UINT64_MAX},
    };
    bool is_bytes = size == TOOL_SIZE_MEMORY;
    return (struct setting){.name = sizes[size].name,
                            .kind = is_bytes ? SETTING_SIZE : SETTING_NUMBER,
                            .value = value,
                            .least = is_bytes ? 128 * MIB : 1,
                            .greatest = sizes[size].greatest,
                            .what = is_bytes ? "SIZE" : "N",
                            .help = help};
}

struct setting tool_flag_setting(const char *name, bool *value, const char *help) {
    return (struct setting){.name = name, .kind = SETTING_FLAG, .value = value, .help = help};
}

struct setting tool_text_setting(const char *name, char **value, const char *what,
                                 const char *help) {
    return (struct setting){
        .name = name, .kind = SETTING_TEXT, .value = value, .what = what, .help = help};
}
