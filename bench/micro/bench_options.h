/* bench_options.h: the options -h, --help and --version, which every benchmark program accepts. */
#ifndef BENCH_MICRO_BENCH_OPTIONS_H
#define BENCH_MICRO_BENCH_OPTIONS_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/version.h"

struct bench_usage {
    const char *name;         /* The program's name. */
    const char *text;         /* The rest of the usage line, and a description. */
    int count_min, count_max; /* The allowed number of arguments after the program's name. */
};

/* Returns only if the benchmark should run. Otherwise it prints the help or the version and exits
 * with 0, or prints the help after wrong arguments and exits with 1. */
static inline void bench_check_arguments(const struct bench_usage *usage, int argument_count,
                                         char **arguments) {
    const char *first = argument_count > 1 ? arguments[1] : "";
    if (strcmp(first, "--version") == 0) {
        printf("%s " TESSERA_VERSION "\n", usage->name);
        exit(0);
    }
    int count = argument_count - 1;
    if (first[0] != '-' && count >= usage->count_min && count <= usage->count_max) return;
    int status = strcmp(first, "-h") == 0 || strcmp(first, "--help") == 0 ? 0 : 1;
    fprintf(status == 0 ? stdout : stderr, "Usage: %s%s\n", usage->name, usage->text);
    exit(status);
}

#endif
