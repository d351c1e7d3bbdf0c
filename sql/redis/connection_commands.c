/* connection_commands.c: the commands that log in, and that show or change a connection's state. */
#include <inttypes.h>

#include "sql/redis/private.h"

static struct session *session_now(const struct redis_group *group) {
    struct redis_host *host = group->client->options.host;
    return host->session(host);
}

/* ---- logins ---- */

/* Returns false after an error reply. */
static bool log_in(struct redis_group *group, struct slice user, struct slice password) {
    struct redis_host *host = group->client->options.host;
    struct sql_refusal refusal;
    const bool is_accepted = host->log_in(host, user, password, &refusal);
    group->session = session_now(group);
    if (is_accepted) return true;
    if (refusal.error == ER_ACCESS_DENIED_ERROR)
        redis_reply_error(group, "WRONGPASS invalid username-password pair or user is disabled.");
    else
        redis_reply_error(group, arena_printf(group->arena, "ERR %s (MySQL error %u)", refusal.text,
                                              refusal.error));
    return false;
}

void redis_auth(struct redis_group *group, const struct redis_call *call) {
    const struct slice user = call->word_count == 2 ? SLICE_LITERAL("default") : call->words[1];
    if (call->word_count > 3)
        redis_reply_error(group, REDIS_SYNTAX_ERROR);
    else if (log_in(group, user, call->words[call->word_count - 1]))
        redis_reply_status(group, "OK");
}

/* Returns false after an error reply. The text must be one printable word, for CLIENT INFO. */
static bool set_label(struct redis_group *group, struct redis_label *label, struct slice text) {
    bool is_valid = text.size < sizeof label->text;
    for (size_t i = 0; i < text.size && is_valid; i++)
        is_valid = text.data[i] >= '!' && text.data[i] <= '~';
    if (!is_valid) {
        redis_reply_error(group, "ERR Client names cannot contain spaces, newlines or special "
                                 "characters, and have at most 255 bytes.");
        return false;
    }
    if (text.size > 0) memcpy(label->text, text.data, text.size);
    label->text[text.size] = '\0';
    return true;
}

static void set_protocol(struct redis_group *group, uint8_t protocol) {
    group->client->protocol = protocol;
    redis_reply_count(group, REDIS_VERSION, protocol);
}

static void reply_greeting(struct redis_group *group) {
    redis_reply_count(group, REDIS_MAP, 7);
    redis_reply_text(group, "server");
    redis_reply_text(group, "redis");
    redis_reply_text(group, "version");
    redis_reply_text(group, REDIS_RELEASE);
    redis_reply_text(group, "proto");
    redis_reply_integer(group, group->client->protocol);
    redis_reply_text(group, "id");
    redis_reply_integer(group, (int64_t)group->session->id);
    redis_reply_text(group, "mode");
    redis_reply_text(group, "standalone");
    redis_reply_text(group, "role");
    redis_reply_text(group, "master");
    redis_reply_text(group, "modules");
    redis_reply_count(group, REDIS_ARRAY, 0);
}

void redis_hello(struct redis_group *group, const struct redis_call *call) {
    const struct slice *login = NULL, *name = NULL;
    int64_t protocol = group->client->protocol;
    const char *error = NULL;
    if (call->word_count > 1 && !redis_parse_integer(call->words[1], &protocol))
        error = "ERR Protocol version is not an integer or out of range";
    else if (protocol != 2 && protocol != 3)
        error = "NOPROTO unsupported protocol version";
    for (uint32_t i = 2; i < call->word_count && error == NULL; i += 2) {
        const uint32_t left = call->word_count - i - 1;
        if (slice_is_word(call->words[i], "auth") && left >= 2)
            login = &call->words[++i];
        else if (slice_is_word(call->words[i], "setname") && left >= 1)
            name = &call->words[i + 1];
        else
            error = arena_printf(group->arena, "ERR Syntax error in HELLO option '%s'",
                                 redis_shown(group, call->words[i]));
    }
    if (error == NULL && login == NULL && group->session == NULL)
        error = "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
                "HELLO <proto> AUTH <user> <pass> option can be used";
    if (error != NULL) {
        redis_reply_error(group, error);
        return;
    }
    if (login != NULL && !log_in(group, login[0], login[1])) return;
    if (name != NULL && !set_label(group, &group->client->name, *name)) return;
    set_protocol(group, (uint8_t)protocol);
    reply_greeting(group);
}

void redis_reset(struct redis_group *group, const struct redis_call *call) {
    struct redis_client *client = group->client;
    (void)call;
    redis_multi_clear(&client->multi);
    client->database = 0;
    client->name.text[0] = '\0';
    client->options.host->log_out(client->options.host);
    group->session = session_now(group);
    set_protocol(group, 2);
    redis_reply_status(group, "RESET");
}

/* ---- small commands ---- */

void redis_ping(struct redis_group *group, const struct redis_call *call) {
    if (call->word_count > 2)
        redis_reply_arity(group, call->definition->name);
    else if (call->word_count == 2)
        redis_echo(group, call);
    else
        redis_reply_status(group, "PONG");
}

void redis_echo(struct redis_group *group, const struct redis_call *call) {
    redis_reply_string(group, call->words[1]);
}

void redis_select(struct redis_group *group, const struct redis_call *call) {
    if (redis_take_database(group, call->words[1], &group->client->database))
        redis_reply_status(group, "OK");
}

void redis_quit(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    group->client->must_close = true;
    redis_reply_status(group, "OK");
}

/* A web page can make a browser send commands in the body of an HTTP request to this port. */
void redis_refuse_http(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    group->client->must_close = true;
    redis_reply_error(group, "ERR this port speaks the Redis protocol; send HTTP to --http-port");
}

/* ---- CLIENT ---- */

static void reply_client_info(struct redis_group *group) {
    const struct redis_client *client = group->client;
    const char *line = arena_printf(
        group->arena, "id=%" PRIu64 " name=%s db=%u user=%s resp=%u lib-name=%s lib-ver=%s\n",
        group->session->id, client->name.text, client->database,
        redis_shown(group, group->session->identity->user), client->protocol, client->library.text,
        client->library_version.text);
    redis_reply(group, (struct redis_item){.kind = REDIS_VERBATIM, .text = slice_of_text(line)});
}

/* Returns the label that CLIENT SETNAME or CLIENT SETINFO sets, or NULL for another command. */
static struct redis_label *label_of(struct redis_client *client, const struct redis_call *call) {
    if (call->word_count == 3 && slice_is_word(call->words[1], "setname")) return &client->name;
    if (call->word_count != 4 || !slice_is_word(call->words[1], "setinfo")) return NULL;
    if (slice_is_word(call->words[2], "lib-name")) return &client->library;
    return slice_is_word(call->words[2], "lib-ver") ? &client->library_version : NULL;
}

void redis_client(struct redis_group *group, const struct redis_call *call) {
    const struct slice question = call->word_count == 2 ? call->words[1] : SLICE_EMPTY;
    struct redis_label *label = label_of(group->client, call);
    const char *name = group->client->name.text;
    if (label != NULL) {
        if (set_label(group, label, call->words[call->word_count - 1]))
            redis_reply_status(group, "OK");
    } else if (slice_is_word(question, "getname") && name[0] == '\0') {
        redis_reply_null(group);
    } else if (slice_is_word(question, "getname")) {
        redis_reply_string(group, arena_copy(group->arena, slice_of_text(name)));
    } else if (slice_is_word(question, "id")) {
        redis_reply_integer(group, (int64_t)group->session->id);
    } else if (slice_is_word(question, "info")) {
        reply_client_info(group);
    } else {
        redis_reply_unknown_subcommand(
            group, call,
            "ID, INFO, GETNAME, SETNAME and SETINFO; SQL has SHOW PROCESSLIST and KILL");
    }
}
