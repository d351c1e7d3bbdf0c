/* tool/status/diagnose/redact.h: removes values of rows and secrets from the texts of a report. */
#ifndef TOOL_STATUS_DIAGNOSE_REDACT_H
#define TOOL_STATUS_DIAGNOSE_REDACT_H

#include "base/arena.h"

#define REDACTED "<removed>"
enum { REDACTOR_SECRETS_MAX = 64 };

/* The caller zeroes it and sets the arena, which holds the secrets. */
struct redactor {
    struct arena *arena;
    struct slice secrets[REDACTOR_SECRETS_MAX];
    uint32_t secret_count;
};

/* Copies the secrets from the contents of a file. Each line is a secret, or `name = secret`. */
void redactor_learn(struct redactor *redactor, struct slice contents);
/* Appends the text to `out`, with each line redacted by itself. */
void redact_lines(const struct redactor *redactor, struct slice text, struct buffer *out);
/* Appends a JSON document to `out`, with each string redacted like a line. */
void redact_json(const struct redactor *redactor, struct slice text, struct buffer *out);

#endif
