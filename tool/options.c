/* options.c: the definitions of the options that several commands have, each with a help text
 * of its own. */
#include <stdlib.h>

#include "io/log.h"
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

bool duration_option(const char *name, const char *text, uint64_t otherwise_s,
                     uint64_t *seconds_out) {
    static const char units[] = "smhd";
    static const uint64_t seconds[] = {1, 60, 3600, 86400};
    *seconds_out = text == NULL ? otherwise_s : 0;
    if (text == NULL) return true;
    const size_t digits = strspn(text, "0123456789");
    const char *unit = text[digits] == '\0' ? NULL : strchr(units, text[digits]);
    if (digits > 0 && digits <= 9 && unit != NULL && text[digits + 1] == '\0')
        *seconds_out = strtoul(text, NULL, 10) * seconds[unit - units];
    if (*seconds_out == 0) log_error("--%s must be a time such as 90s, 30m, 12h or 7d", name);
    return *seconds_out != 0;
}
