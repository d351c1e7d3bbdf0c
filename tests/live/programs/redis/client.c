/* client.c PORT USER PASSWORD: uses a Redis server with hiredis, as an application would. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void put_scalar(FILE *text, const redisReply *reply) {
    if (reply->type == REDIS_REPLY_INTEGER) fprintf(text, ":%lld ", reply->integer);
    if (reply->type == REDIS_REPLY_NIL) fprintf(text, "nil ");
    if (reply->str != NULL) fprintf(text, "%s ", reply->str);
}

/* Takes the next reply, and ends the program unless its text begins with `expected`. */
static void expect(redisContext *context, const char *expected) {
    void *received;
    char text[256] = "";
    if (redisGetReply(context, &received) != REDIS_OK) {
        fprintf(stderr, "expected %s: %s\n", expected, context->errstr);
        exit(1);
    }
    const redisReply *reply = received;
    FILE *stream = fmemopen(text, sizeof text, "w");
    put_scalar(stream, reply);
    for (size_t i = 0; i < reply->elements; i++) put_scalar(stream, reply->element[i]);
    fclose(stream);
    freeReplyObject(received);
    if (strncmp(text, expected, strlen(expected)) == 0) return;
    fprintf(stderr, "expected %s, got %s\n", expected, text);
    exit(1);
}

int main(int argc, char **argv) {
    static const char *const script[][2] = {
        {"SET a 1 EX 100", "OK "},
        {"INCRBY a 41", ":42 "},
        {"MGET a missing", "42 nil "},
        {"HSET user name Ada visits 1", ":2 "},
        {"HMGET user visits missing name", "1 nil Ada "},
        {"GET user", "WRONGTYPE "},
        {"MULTI", "OK "},
        {"DECR a", "QUEUED "},
        {"DEL user missing", "QUEUED "},
        {"EXEC", ":41 :1 "},
        {"PERSIST a", ":1 "},
        {"TTL a", ":-1 "},
    };
    const size_t count = sizeof script / sizeof script[0];
    if (argc != 4) return 2;
    redisContext *context = redisConnect("127.0.0.1", (int)strtol(argv[1], NULL, 10));
    redisAppendCommand(context, "AUTH %s %s", argv[2], argv[3]);
    redisAppendCommand(context, "SET %b zero", "k\0y", (size_t)3);
    redisAppendCommand(context, "MGET %b k", "k\0y", (size_t)3);
    for (size_t i = 0; i < count; i++) redisAppendCommand(context, script[i][0]);
    expect(context, "OK ");
    expect(context, "OK ");
    expect(context, "zero nil ");
    for (size_t i = 0; i < count; i++) expect(context, script[i][1]);
    redisFree(context);
    return 0;
}
