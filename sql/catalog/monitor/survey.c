/* survey.c: collects and parses the status reports of the cluster's nodes. */
#include "sql/catalog/monitor/survey.h"

#include "sql/catalog/privilege.h"

static enum status reply_parse(struct info_row *row, const struct configuration_node *node,
                               struct slice text, const struct json **reply_out) {
    struct json_reading reading = {.waiter = row->session->waiter};
    struct json *reply = arena_new(row->arena, struct json);
    const enum status status = json_read(text, row->arena, &reading, reply);
    if (status == STATUS_CANCELLED || status == STATUS_FULL) return status;
    if (status == STATUS_OK)
        *reply_out = reply;
    else
        diagnostics_warn_text(row->session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "The result is incomplete, because %s has not answered",
                              arena_text(row->arena, node->name));
    return STATUS_OK;
}

static bool has_live_storage(const struct cluster_configuration *configuration) {
    for (uint32_t i = 0; i < configuration->node_count; i++)
        if (node_status_is_wanted(&configuration->nodes[i], SURVEY_STORAGE)) return true;
    return false;
}

enum status survey_take(struct info_row *row, uint32_t roles, struct survey *survey_out) {
    struct session *session = row->session;
    struct node_statuses statuses;
    enum status status = cluster_node_statuses(session_cluster(session), session->waiter, roles,
                                               row->arena, &statuses);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    const struct cluster_configuration *configuration = statuses.configuration;
    if ((roles & SURVEY_STORAGE) != 0 && !has_live_storage(configuration))
        diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "The result is incomplete, because no storage daemon is live");
    *survey_out = (struct survey){
        configuration, arena_array(row->arena, const struct json *, configuration->node_count)};
    for (uint32_t i = 0; i < configuration->node_count && status == STATUS_OK; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node_status_is_wanted(node, roles))
            status = reply_parse(row, node, statuses.texts[i], &survey_out->replies[i]);
    }
    return status == STATUS_OK ? STATUS_OK
                               : diagnostics_status(session->frame->diagnostics, status);
}

enum status survey_take_for_process(struct info_row *row, uint32_t roles,
                                    struct survey *survey_out) {
    const enum status status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    return status == STATUS_OK ? survey_take(row, roles, survey_out) : status;
}

const struct json *survey_reply(const struct survey *survey, uint64_t node) {
    const struct configuration_node *found = node_status_find(survey->configuration, node);
    return found == NULL ? NULL : survey->replies[found - survey->configuration->nodes];
}

void info_node_name(struct info_row *row, const struct survey *survey, uint64_t node) {
    const struct configuration_node *found = node_status_find(survey->configuration, node);
    info_text_or_null(row, found == NULL ? SLICE_EMPTY : found->name);
}

void info_json(struct info_row *row, const struct json *value) {
    if (value == NULL)
        info_null(row);
    else if (value->kind == JSON_STRING)
        info_text(row, value->text);
    else
        info_uint(row, json_as_number(value));
}
