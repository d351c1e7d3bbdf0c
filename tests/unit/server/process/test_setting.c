/* test_setting.c: tests for parsing options from the command line and from a file. */
#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/limits.h"
#include "server/process/setting.h"

struct options {
    char *data;
    uint64_t port, memory, durability;
    bool embedded, gave_port;
    const char *words[1];
};

static enum setting_outcome read_options(struct options *options, int count, char **arguments) {
    const struct setting settings[] = {
        {.name = "data", .kind = SETTING_TEXT, .value = &options->data, .help = "a directory"},
        {.name = "port-number",
         .kind = SETTING_NUMBER,
         .value = &options->port,
         .greatest = 65535,
         .was_given = &options->gave_port},
        {.name = "memory",
         .kind = SETTING_SIZE,
         .value = &options->memory,
         .least = 1,
         .greatest = UINT64_MAX},
        {.name = "durability",
         .kind = SETTING_CHOICE,
         .value = &options->durability,
         .choices = "sync|replicated"},
        {.name = "embedded", .kind = SETTING_FLAG, .value = &options->embedded},
    };
    struct program_options program = {.name = "test",
                                      .group = "test",
                                      .usage = "test [options]",
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings),
                                      .words = options->words,
                                      .word_count_max = 1};
    enum setting_outcome outcome = setting_read(&program, count, arguments);
    if (program.file_text != NULL && options->data != NULL)
        cr_assert_str_eq(options->data, "/from/file");
    setting_close(&program);
    return outcome;
}

#define READ(options, ...)                                                                         \
    read_options(options, (int)ARRAY_COUNT(((char *[]){"test", __VA_ARGS__})),                     \
                 (char *[]){"test", __VA_ARGS__})

Test(setting, a_value_follows_its_option_after_a_space_or_an_equals_sign) {
    struct options options = {0};
    cr_assert_eq(READ(&options, "--data", "here", "--port-number=70", "--memory", "2G",
                      "--durability=replicated", "--embedded", "word"),
                 SETTING_RUN);
    cr_assert_str_eq(options.data, "here");
    cr_assert_eq(options.port, 70);
    cr_assert(options.gave_port);
    cr_assert_eq(options.memory, 2ull << 30);
    cr_assert_eq(options.durability, 1);
    cr_assert(options.embedded);
    cr_assert_str_eq(options.words[0], "word");
}

Test(setting, an_unknown_option_is_refused, .init = cr_redirect_stderr) {
    struct options options = {0};
    cr_expect_eq(READ(&options, "--bogus"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "-p"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "one", "two"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--data"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--port-number=65536"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--port-number=1k"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--port-number=-1"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--memory=lots"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--durability=sometimes"), SETTING_REFUSED);
    cr_expect_eq(READ(&options, "--embedded=perhaps"), SETTING_REFUSED);
}

Test(setting, help_is_shown_and_ends_the_program, .init = cr_redirect_stdout) {
    struct options options = {0};
    cr_assert_eq(READ(&options, "--help"), SETTING_SHOWN);
}

static enum setting_outcome read_file(struct options *options, const char *text) {
    char path[] = "/tmp/tessera-setting-XXXXXX", argument[64];
    int fd = mkstemp(path);
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
    snprintf(argument, sizeof argument, "--defaults-file=%s", path);
    enum setting_outcome outcome = READ(options, argument, "--memory=1K");
    unlink(path);
    return outcome;
}

Test(setting, a_file_gives_options_of_its_groups) {
    struct options options = {0};
    cr_assert_eq(read_file(&options, "# a comment\n[other]\nbogus = 1\n[tessera]\n"
                                     "port_number = 7\n\n[test]\n data=/from/file \nembedded\n"
                                     "memory = 5G\n"),
                 SETTING_RUN);
    cr_assert_eq(options.port, 7);
    cr_assert(options.embedded);
    cr_assert_eq(options.memory, 1024); /* The command line overrides the file. */
}

Test(setting, an_unknown_option_in_a_file_is_refused, .init = cr_redirect_stderr) {
    struct options options = {0};
    cr_assert_eq(read_file(&options, "[test]\nbogus = 1\n"), SETTING_REFUSED);
}

Test(setting, a_missing_file_is_refused, .init = cr_redirect_stderr) {
    struct options options = {0};
    cr_assert_eq(READ(&options, "--defaults-file=/nowhere/at/all"), SETTING_REFUSED);
}

Test(setting, a_size_may_have_a_fraction_and_the_usual_suffixes) {
    const struct {
        const char *text;
        uint64_t size;
    } sizes[] = {{"1GB", GIB},      {"1GiB", GIB}, {"1.5G", 3 * GIB / 2}, {"0.25m", MIB / 4},
                 {"2 mb", 2 * MIB}, {"100B", 100}, {"3T", 3072 * GIB}};
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        uint64_t size = 0;
        cr_expect_eq(setting_parse_size(sizes[i].text, &size), STATUS_OK, "%s", sizes[i].text);
        cr_expect_eq(size, sizes[i].size, "%s", sizes[i].text);
    }
}

Test(setting, a_malformed_or_huge_size_is_refused) {
    const char *const texts[] = {"",     "G",   "1.5", "1.G", ".5G",       "1,5G",
                                 "1GHz", "-1G", " -1", "1e3", "16777216T", "99999999999999999999"};
    uint64_t size;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        cr_expect_neq(setting_parse_size(texts[i], &size), STATUS_OK, "%s", texts[i]);
}

Test(setting, a_comment_may_follow_a_value_or_a_group) {
    struct options options = {0};
    cr_assert_eq(read_file(&options, "[test] # ours\nport-number = 7 # lucky\n"), SETTING_RUN);
    cr_assert_eq(options.port, 7);
}

Test(setting, a_line_outside_any_group_is_refused, .init = cr_redirect_stderr) {
    struct options options = {0};
    cr_expect_eq(read_file(&options, "port-number = 7\n[test]\n"), SETTING_REFUSED);
    cr_expect_eq(read_file(&options, "[test\nport-number = 7\n"), SETTING_REFUSED);
}
