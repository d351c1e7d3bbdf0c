/* etcd_options.c: defines, checks and stores the options --etcd*. */
#include "server/process/etcd_options.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/entropy.h"
#include "io/log.h"

void etcd_options_settings(struct etcd_options *options,
                           struct setting rows_out[ETCD_SETTING_COUNT]) {
    const struct setting rows[ETCD_SETTING_COUNT] = {
        {.name = "etcd",
         .value = options->urls,
         .least = 1,
         .greatest = sizeof options->urls - 1,
         .what = "URLS",
         .help = "Keep the placement in an existing etcd. URLS lists its members, such as "
                 "https://10.0.0.1:2379,https://10.0.0.2:2379."},
        {.name = "etcd-ca",
         .value = options->ca_file,
         .greatest = sizeof options->ca_file - 1,
         .what = "FILE",
         .help = "The CA that has signed etcd's certificates. Default: the system's CAs."},
        {.name = "etcd-cert",
         .value = options->cert_file,
         .greatest = sizeof options->cert_file - 1,
         .what = "FILE",
         .help = "The client certificate to show to etcd."},
        {.name = "etcd-key",
         .value = options->key_file,
         .greatest = sizeof options->key_file - 1,
         .what = "FILE",
         .help = "The private key of --etcd-cert."},
        {.name = "etcd-prefix",
         .value = options->prefix,
         .greatest = sizeof options->prefix - 1,
         .what = "TEXT",
         .help = "The beginning of this cluster's keys in etcd. `tessera up` chooses a unique one, "
                 "and tessera-metad uses " ETCD_PREFIX_DEFAULT "."},
    };
    memcpy(rows_out, rows, sizeof rows);
    for (size_t i = 0; i < ETCD_SETTING_COUNT; i++) {
        rows_out[i].kind = SETTING_WORD;
        rows_out[i].daemon_group = "metad";
    }
}

static const char *given_or_null(const char *text) { return text[0] == '\0' ? NULL : text; }

struct etcd_store_options etcd_options_for_store(const struct etcd_options *options) {
    const struct http_credentials credentials = {given_or_null(options->ca_file),
                                                 given_or_null(options->cert_file),
                                                 given_or_null(options->key_file)};
    return (struct etcd_store_options){
        .gateway = {.urls = options->urls, .credentials = credentials},
        .prefix = options->prefix[0] == '\0' ? ETCD_PREFIX_DEFAULT : options->prefix};
}

static bool refuse(const char *text) {
    log_error("%s", text);
    return false;
}

/* A daemon runs in its own directory, so it needs absolute paths. Links are not resolved, because
 * tools that renew certificates often redirect one. */
static bool path_make_absolute(char *path, size_t capacity) {
    char directory[PATH_MAX], whole[2 * PATH_MAX];
    if (path[0] == '\0' || path[0] == '/') return true;
    if (getcwd(directory, sizeof directory) == NULL) die_errno("cannot read the working directory");
    size_t size = (size_t)snprintf(whole, sizeof whole, "%s/%s", directory, path);
    if (size >= capacity || strpbrk(whole, " \t\r\n") != NULL) {
        log_error("the path %s is too long or has a space. Move the file.", whole);
        return false;
    }
    memcpy(path, whole, size + 1);
    return true;
}

bool etcd_options_are_given(const struct etcd_options *options) {
    return options->urls[0] != '\0' || options->ca_file[0] != '\0' ||
           options->cert_file[0] != '\0' || options->prefix[0] != '\0';
}

bool etcd_options_check_partial(struct etcd_options *options) {
    bool has_files = options->ca_file[0] != '\0' || options->cert_file[0] != '\0';
    if ((options->cert_file[0] == '\0') != (options->key_file[0] == '\0'))
        return refuse("--etcd-cert and --etcd-key must be given together");
    if (options->urls[0] != '\0' && !etcd_urls_are_valid(options->urls)) {
        log_error("--etcd must be 1 to %d URLs of the form https://HOST:PORT or http://HOST:PORT, "
                  "separated by commas, not \"%s\"",
                  ETCD_ENDPOINTS_MAX, options->urls);
        return false;
    }
    if (!has_files) return true;
    if (strstr(options->urls, "http://") != NULL)
        return refuse("--etcd-ca and --etcd-cert need URLs that begin with https://");
    if (!path_make_absolute(options->ca_file, sizeof options->ca_file) ||
        !path_make_absolute(options->cert_file, sizeof options->cert_file) ||
        !path_make_absolute(options->key_file, sizeof options->key_file))
        return false;
    const struct etcd_store_options store = etcd_options_for_store(options);
    const char *failure = http_credentials_check(&store.gateway.credentials);
    if (failure != NULL) log_error("%s. Check --etcd-ca, --etcd-cert and --etcd-key.", failure);
    return failure == NULL;
}

bool etcd_options_check(struct etcd_options *options) {
    if (options->urls[0] == '\0' && etcd_options_are_given(options))
        return refuse("the options --etcd-ca, --etcd-cert and --etcd-prefix need --etcd");
    return etcd_options_check_partial(options);
}

bool etcd_options_for_new_cluster(struct etcd_options *options) {
    if (options->urls[0] != '\0' && options->prefix[0] == '\0')
        snprintf(options->prefix, sizeof options->prefix, "/tessera/%016" PRIx64 "/",
                 entropy_u64());
    return etcd_options_check(options);
}

bool etcd_options_update(struct etcd_options *kept, struct etcd_options given) {
    struct setting given_rows[ETCD_SETTING_COUNT], kept_rows[ETCD_SETTING_COUNT];
    if (given.urls[0] != '\0' && kept->urls[0] == '\0')
        return refuse("--etcd can only be chosen when a cluster is created. Omit it.");
    if (given.prefix[0] != '\0' && strcmp(given.prefix, kept->prefix) != 0)
        return refuse("--etcd-prefix cannot change, because the placement is stored under it. "
                      "Omit it.");
    etcd_options_settings(&given, given_rows);
    etcd_options_settings(kept, kept_rows);
    for (size_t i = 0; i < ETCD_SETTING_COUNT; i++)
        if (given_or_null(given_rows[i].value) != NULL)
            memcpy(kept_rows[i].value, given_rows[i].value, given_rows[i].greatest + 1);
    return etcd_options_check(kept);
}

void etcd_options_write(struct etcd_options options, char *text, size_t capacity) {
    struct setting rows[ETCD_SETTING_COUNT];
    etcd_options_settings(&options, rows);
    for (size_t i = 0; i < ETCD_SETTING_COUNT; i++) {
        size_t size = strlen(text);
        if (given_or_null(rows[i].value) != NULL)
            snprintf(text + size, capacity - size, "%s = %s\n", rows[i].name,
                     (char *)rows[i].value);
    }
}
