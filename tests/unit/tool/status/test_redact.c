/* test_redact.c: what `tessera diagnose` removes from logs and reports, and what it keeps. */
#include <criterion/criterion.h>

#include "io/memory.h"
#include "tool/status/diagnose/redact.h"

static struct heap heap;
static struct arena arena;
static struct redactor redactor;

static void redactor_open(void) {
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    redactor = (struct redactor){.arena = &arena};
}

static void redactor_close(void) {
    arena_close(&arena);
    heap_close(&heap);
}

TestSuite(redact, .init = redactor_open, .fini = redactor_close);

static void expect_line(const char *line, const char *expected) {
    struct buffer out = buffer_of(&arena);
    redact_lines(&redactor, slice_of_text(line), &out);
    cr_expect_str_eq(arena_text(&arena, buffer_slice(&out)),
                     arena_printf(&arena, "%s\n", expected));
}

Test(redact, ordinary_lines_stay) {
    const char *line =
        "meta1: this host's store2 and the shards' logs, at https://db1:2379\n\nnext";
    expect_line(line, line);
}

Test(redact, quoted_values_go_even_if_they_contain_quotes_or_are_cut) {
    expect_line("Duplicate entry 'a' b 'c' for key 't.PRIMARY' here", "Duplicate entry <removed>");
    expect_line("Duplicate entry 'O'Brien and the line ends", "Duplicate entry <removed>");
    expect_line("Duplicate entry 'a 'b' and the line ends", "Duplicate entry <removed>");
    expect_line("branch X'6162' waits", "branch X<removed>");
    expect_line("open 'one\nnext line", "open <removed>\nnext line");
}

Test(redact, events_and_channels_keep_only_the_number_of_their_error) {
    expect_line("sql1: Event Scheduler: [root@%][d.e] card 4111 (error 1) (error 1644)",
                "sql1: Event Scheduler: [root@%][d.e] <removed> (error 1644)");
    expect_line("sql1: Replica for channel 'eu': row 7 (error 41111111)",
                "sql1: Replica for channel <removed>");
    expect_line("Replica for channel '': a Event Scheduler: [b] c",
                "Replica for channel <removed>");
    expect_line("Replica for channel '': row 7 (error 1032)",
                "Replica for channel <removed> (error 1032)");
}

Test(redact, secrets_tokens_and_passwords_of_urls_go) {
    redactor_learn(&redactor, SLICE_LITERAL("[client]\npassword = open sesame\r\nshort=root\n"));
    expect_line("root sent open sesame", "root sent <removed>");
    expect_line("mysql://app:p@ss@db1/x fails", "mysql://<removed>@db1/x fails");
    expect_line("join 0123456789abcdef0123456789abcdef0123456789abcdef00 deadbeef",
                "join <removed> deadbeef");
}

Test(redact, json_stays_well_formed) {
    struct buffer out = buffer_of(&arena);
    redact_json(&redactor, SLICE_LITERAL("{\"xid\": \"'a\\\"b\", \"n\": 7, \"b\": \"'c' d\\\\\"}"),
                &out);
    cr_assert_str_eq(arena_text(&arena, buffer_slice(&out)),
                     "{\"xid\": \"<removed>\", \"n\": 7, \"b\": \"<removed>\"}");
}
