/* json.c: the instruction JSON, which follows a path in the stored text of a document. */
#include "row/json/json_lazy.h"
#include "row/program/private.h"

struct program_paths {
    struct json_bookmarks bookmarks; /* for the documents of the current row */
    struct json_path parsed[];       /* for each parameter, its path once that is parsed */
};

void program_json_begin_row(struct program_run *run) {
    if (run->paths == NULL)
        run->paths = arena_alloc_zeroed(
            run->arena, sizeof *run->paths + run->program->param_count * sizeof(struct json_path));
    run->paths->bookmarks.count = 0;
}

/* Follows the path in a parameter, which is parsed only for the first row. */
static enum status follow(struct program_run *run, program_operand operand,
                          const struct value *text, struct json *json) {
    struct json_path *path = &run->paths->parsed[operand & 0x3fff];
    if (text->kind != VALUE_STRING) return STATUS_NOT_FOUND;
    if (path->legs == NULL) {
        struct json_path parsed;
        size_t bad_at;
        if (program_spend(run, text->size) != STATUS_OK) return STATUS_BUSY;
        const struct slice copy = arena_copy(run->arena, value_slice(text));
        if (json_path_parse(copy, run->arena, &parsed, &bad_at) != STATUS_OK || parsed.is_wild)
            return STATUS_INVALID;
        *path = parsed;
    }
    return json_lazy_follow(json, path->legs, path->count) ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status unquote(struct program_run *run, struct json *json, struct value *out) {
    struct slice text = json_lazy_parts(json).text;
    if (json->kind == JSON_STRING) {
        enum status status = program_spend(run, text.size);
        if (status == STATUS_OK) status = json_expand(json);
        if (status != STATUS_OK) return status;
        text = json->text;
    }
    *out = value_of_string(text, COLLATION_UTF8MB4_BIN);
    return STATUS_OK;
}

enum status program_json(struct program_run *run, const struct program_code *code,
                         const struct program_operands *operands, struct value *dst) {
    struct value result = value_null();
    if (operands->a->kind != VALUE_JSON) {
        *dst = result;
        return STATUS_OK;
    }
    const struct json_source source = {json_tags_split(value_slice(operands->a)), run->scratch,
                                       &run->work_budget, &run->paths->bookmarks};
    struct json json = json_lazy_root(&source);
    enum status status = operands->b == NULL ? STATUS_OK : follow(run, code->b, operands->b, &json);
    if (status == STATUS_OK)
        status = program_spend(run, work_of_copy(json.lazy.to - json.lazy.from));
    if (status == STATUS_OK) {
        switch ((enum program_json)code->aux) {
        case PROGRAM_JSON_VALUE: result = json_value(&json, run->scratch); break;
        case PROGRAM_JSON_TEXT: status = unquote(run, &json, &result); break;
        case PROGRAM_JSON_LENGTH:
            result = value_of_int(json.kind >= JSON_ARRAY ? json_count(&json) : 1);
            break;
        }
    }
    *dst = result;
    if (work_budget_is_exhausted(&run->work_budget)) return STATUS_BUSY;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
