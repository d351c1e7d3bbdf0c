/* setting.c: the option parser. One table defines the command line, the options file and --help.
 *
 *   (SETTING-1) An option that is not in the table is an error, in the file as on the command line.
 *   (SETTING-2) The file is read first, so that the command line overrides it.
 */
#include "server/process/setting.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/limits.h"
#include "base/version.h"

#define FILE_BYTES_MAX ((size_t)1 << 20)

enum { HELP_INDENT = 36, HELP_WIDTH = 100 };

enum status setting_parse_size(const char *text, uint64_t *size_out) {
    char *end;
    errno = 0;
    uint64_t number = strtoull(text, &end, 10);
    if (end == text || text[0] == '-' || errno != 0) return STATUS_INVALID;
    uint64_t unit = 1;
    switch (toupper((unsigned char)*end)) {
    case 'K': unit = KIB; break;
    case 'M': unit = MIB; break;
    case 'G': unit = GIB; break;
    case 'T': unit = 1024 * GIB; break;
    }
    if (unit > 1) end++;
    if (*end != '\0') return STATUS_INVALID;
    return __builtin_mul_overflow(number, unit, size_out) ? STATUS_OUT_OF_RANGE : STATUS_OK;
}

/* Compares an option's name with a given one, in which "_" may stand for "-". */
static bool name_is(const char *name, const char *given, size_t given_size) {
    if (strlen(name) != given_size) return false;
    for (size_t i = 0; i < given_size; i++)
        if ((given[i] == '_' ? '-' : given[i]) != name[i]) return false;
    return true;
}

static const struct setting *setting_find(const struct program_options *program, const char *name,
                                          size_t size) {
    for (uint32_t i = 0; i < program->setting_count; i++)
        if (name_is(program->settings[i].name, name, size)) return &program->settings[i];
    return NULL;
}

static bool choice_find(const char *choices, const char *given, uint64_t *place_out) {
    size_t size = strlen(given);
    *place_out = 0;
    for (const char *at = choices; size > 0 && *at != '\0'; (*place_out)++) {
        size_t length = strcspn(at, "|");
        if (length == size && strncmp(at, given, size) == 0) return true;
        at += length + (at[length] == '|');
    }
    return false;
}

static bool number_set(const struct setting *setting, const char *text) {
    uint64_t number;
    if (setting_parse_size(text, &number) != STATUS_OK) return false;
    if (setting->kind == SETTING_NUMBER && !isdigit((unsigned char)text[strlen(text) - 1]))
        return false;
    if (number < setting->least || number > setting->greatest) return false;
    *(uint64_t *)setting->value = number;
    return true;
}

static bool flag_set(const struct setting *setting, const char *text) {
    static const char *const on[] = {"", "1", "on", "true", "yes"};
    static const char *const off[] = {"0", "off", "false", "no"};
    for (size_t i = 0; i < ARRAY_COUNT(on); i++)
        if (strcasecmp(text, on[i]) == 0) return *(bool *)setting->value = true;
    for (size_t i = 0; i < ARRAY_COUNT(off); i++)
        if (strcasecmp(text, off[i]) == 0) {
            *(bool *)setting->value = false;
            return true;
        }
    return false;
}

static bool setting_set(const struct setting *setting, char *text) {
    bool is_right = true;
    switch (setting->kind) {
    case SETTING_TEXT: *(char **)setting->value = text; break;
    case SETTING_NUMBER:
    case SETTING_SIZE: is_right = number_set(setting, text); break;
    case SETTING_FLAG: is_right = flag_set(setting, text); break;
    case SETTING_CHOICE: is_right = choice_find(setting->choices, text, setting->value); break;
    }
    if (is_right && setting->was_given != NULL) *setting->was_given = true;
    return is_right;
}

static enum setting_outcome refuse(const struct program_options *program, const char *where,
                                   const char *problem, const char *name) {
    log_error("%s%s%s. See `%s --help`.", where, problem, name, program->name);
    return SETTING_REFUSED;
}

enum { SIZE_TEXT_BYTES_MAX = 24 };

/* Writes a size with the largest suffix that represents it exactly. */
static void size_format(uint64_t size, char text_out[SIZE_TEXT_BYTES_MAX]) {
    static const char *const suffixes[] = {"", "K", "M", "G", "T"};
    size_t i = 0;
    for (; size != 0 && size % 1024 == 0 && i + 1 < ARRAY_COUNT(suffixes); i++) size /= 1024;
    snprintf(text_out, SIZE_TEXT_BYTES_MAX, "%lu%s", (unsigned long)size, suffixes[i]);
}

static void refuse_size(const struct setting *setting, const char *given) {
    char least[SIZE_TEXT_BYTES_MAX], greatest[SIZE_TEXT_BYTES_MAX];
    bool has_greatest = setting->greatest != UINT64_MAX;
    size_format(setting->least, least);
    size_format(setting->greatest, greatest);
    log_error("--%s must be at least %s%s%s, not \"%s\". Write a whole number with an optional "
              "suffix K, M, G or T.",
              setting->name, least, has_greatest ? " and at most " : "",
              has_greatest ? greatest : "", given);
}

static enum setting_outcome refuse_value(const struct setting *setting, const char *given) {
    if (setting->kind == SETTING_CHOICE)
        log_error("--%s must be one of %s, not \"%s\"", setting->name, setting->choices, given);
    else if (setting->kind == SETTING_FLAG)
        log_error("--%s must be on or off, not \"%s\"", setting->name, given);
    else if (setting->kind == SETTING_SIZE)
        refuse_size(setting, given);
    else
        log_error("--%s must be a number from %lu to %lu, not \"%s\"", setting->name,
                  (unsigned long)setting->least, (unsigned long)setting->greatest, given);
    return SETTING_REFUSED;
}

bool setting_is_help(const char *argument) {
    return strcmp(argument, "-h") == 0 || strcmp(argument, "--help") == 0;
}

void setting_print_version(const char *program_name) {
    /* The name of a subcommand, as in "tessera up", is not part of the program's name. */
    printf("%.*s " TESSERA_VERSION "\n", (int)strcspn(program_name, " "), program_name);
}

/* Prints an option, and its description in a column that is wrapped between words. */
static void help_print_option(const char *option, const char *help) {
    int column = printf("  %s", option);
    while (*help != '\0') {
        int size = (int)strcspn(help, " ");
        if (column + 1 + size > HELP_WIDTH) {
            putchar('\n');
            column = 0;
        }
        column += printf("%*s%.*s", MAX(HELP_INDENT - column, 0) + 1, "", size, help);
        help += size + (help[size] == ' ');
    }
    putchar('\n');
}

static void help_print(const struct program_options *program) {
    printf("Usage: %s\n\nOptions:\n", program->usage);
    for (uint32_t i = 0; i < program->setting_count; i++) {
        const struct setting *setting = &program->settings[i];
        char left[64];
        const char *what = setting->choices != NULL ? setting->choices : setting->what;
        if (setting->help == NULL) continue; /* The option is internal to Tessera's programs. */
        snprintf(left, sizeof left, "--%s%s%s", setting->name, what == NULL ? "" : " ",
                 what == NULL ? "" : what);
        help_print_option(left, setting->help);
    }
    help_print_option("--defaults-file=FILE",
                      "Read options from FILE. This must be the first option.");
    help_print_option("--version", "Print the version and exit.");
    help_print_option("-h, --help", "Print this help and exit.");
}

static char *trimmed(char *text) {
    while (isspace((unsigned char)*text)) text++;
    size_t size = strlen(text);
    while (size > 0 && isspace((unsigned char)text[size - 1])) text[--size] = '\0';
    return text;
}

static enum setting_outcome line_read(const struct program_options *program, const char *where,
                                      char *line) {
    char *equals = strchr(line, '=');
    char *value = equals == NULL ? line + strlen(line) : equals + 1;
    if (equals != NULL) *equals = '\0';
    char *name = trimmed(line);
    const struct setting *setting = setting_find(program, name, strlen(name));
    if (setting == NULL) return refuse(program, where, "unknown option ", name);
    value = trimmed(value);
    return setting_set(setting, value) ? SETTING_RUN : refuse_value(setting, value);
}

enum setting_outcome setting_read_file(struct program_options *program, const char *path) {
    struct slice bytes;
    char where[300], ours[64];
    bool is_ours = false;
    enum setting_outcome outcome = SETTING_RUN;
    enum status status = file_read(path, FILE_BYTES_MAX, &bytes);
    if (status != STATUS_OK) {
        log_error("cannot read %s: %s", path, file_status_text(status));
        return SETTING_REFUSED;
    }
    snprintf(ours, sizeof ours, "[%s]", program->group);
    snprintf(where, sizeof where, "%.200s: ", path);
    setting_close(program);
    program->file_text = (char *)(uintptr_t)bytes.data;
    char *rest = program->file_text, *line;
    while (outcome == SETTING_RUN && (line = strsep(&rest, "\n")) != NULL) {
        line = trimmed(line);
        if (line[0] == '\0' || line[0] == '#' || line[0] == ';') continue;
        if (line[0] == '[')
            is_ours = strcmp(line, "[tessera]") == 0 || strcmp(line, ours) == 0;
        else if (is_ours)
            outcome = line_read(program, where, line);
    }
    return outcome;
}

void setting_close(struct program_options *program) {
    free(program->file_text);
    program->file_text = NULL;
}

/* Parses one option of the command line. *used_out is set if `next` was consumed as its value. */
static enum setting_outcome argument_read(const struct program_options *program, char *argument,
                                          char *next, bool *used_out) {
    char *name = argument + 2;
    size_t size = strcspn(name, "=");
    const struct setting *setting = setting_find(program, name, size);
    *used_out = false;
    if (setting == NULL) return refuse(program, "", "unknown option ", argument);
    char *value = name[size] == '=' ? name + size + 1 : name + strlen(name);
    if (name[size] != '=' && setting->kind != SETTING_FLAG) {
        if (next == NULL) return refuse(program, "", "a value is missing after ", argument);
        value = next;
        *used_out = true;
    }
    return setting_set(setting, value) ? SETTING_RUN : refuse_value(setting, value);
}

enum setting_outcome setting_read(struct program_options *program, int argument_count,
                                  char **arguments) {
    static const char defaults[] = "--defaults-file=";
    enum setting_outcome outcome = SETTING_RUN;
    int at = 1;
    if (argument_count > 1 && strncmp(arguments[1], defaults, sizeof defaults - 1) == 0) {
        /* The command line will override the file (SETTING-2). */
        outcome = setting_read_file(program, arguments[1] + sizeof defaults - 1);
        at = 2;
    }
    for (; at < argument_count && outcome == SETTING_RUN; at++) {
        bool used = false;
        if (setting_is_help(arguments[at])) {
            help_print(program);
            outcome = SETTING_SHOWN;
        } else if (strcmp(arguments[at], "--version") == 0) {
            setting_print_version(program->name);
            outcome = SETTING_SHOWN;
        } else if (strncmp(arguments[at], "--", 2) == 0) {
            char *next = at + 1 < argument_count ? arguments[at + 1] : NULL;
            outcome = argument_read(program, arguments[at], next, &used);
        } else if (program->word_count < program->word_count_max && arguments[at][0] != '-') {
            program->words[program->word_count++] = arguments[at];
        } else {
            outcome = refuse(program, "", "unexpected argument ", arguments[at]);
        }
        at += used;
    }
    return outcome;
}
