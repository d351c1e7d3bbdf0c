/* certificate.c: the files of the cluster's CA, of a host's identity, and of the certificate for
 * MySQL clients.
 *
 *   (CERTIFICATE-1) The daemons of a host share these files, so each change holds a file lock.
 *   (CERTIFICATE-2) A key is written before its certificate, and a new certificate keeps the key.
 *       So a reader needs no lock, because each file is replaced atomically.
 *   (CERTIFICATE-3) A host signs its certificate for clients with its own key, and sends the CA's
 *       certificate for that key along. A client can thus trust either the CA, or only the keys of
 *       the present hosts (io/pinned_keys.h). A removed host can forge nothing for the latter.
 *   (CERTIFICATE-4) A new CA changes three files. So it is first written to NEXT_AUTHORITY_FILE
 *       with its key, and that file is the CA until all three have changed.
 */
#include "io/certificate.h"

#include <arpa/inet.h>
#include <limits.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "io/file.h"
#include "io/key_pair.h"

#define NEXT_AUTHORITY_FILE "ca-next.pem"
/* The files for clients have the same names as in MySQL. */
#define SERVER_FILE     "server-cert.pem"
#define SERVER_KEY_FILE "server-key.pem"
/* These common names tell a generated certificate from one that the operator has installed. */
#define AUTHORITY_NAME "Tessera generated CA"
#define SERVER_NAME    "Tessera generated server certificate"

#define HOST_LIFETIME_S (365 * KEY_PAIR_DAY_S)
#define LONG_LIFETIME_S (3650 * KEY_PAIR_DAY_S)

enum { LOCK_TIMEOUT_MS = 10000, DNS_NAME_BYTES_MAX = 253 };

const char *certificate_status_text(enum status status) {
    switch ((int)status) {
    case STATUS_NOT_FOUND: return "a file is missing. Restore it, or let this host join again.";
    case STATUS_CORRUPT:
        return "a file is not in PEM format, or a key does not belong to its certificate. Restore "
               "the files, or let this host join again.";
    case STATUS_INVALID: return "a name, an address or a path is not valid. Correct it.";
    case STATUS_BUSY: return "another process is changing the files. Try again.";
    }
    return file_status_text(status);
}

/* Creates the folder if it is missing, and takes its lock (CERTIFICATE-1). */
static enum status folder_lock(const char *directory, const char *name, int *fd_out) {
    char path[PATH_MAX];
    if ((size_t)snprintf(path, sizeof path, "%s/%s", directory, name) >= sizeof path)
        return STATUS_INVALID;
    enum status status = directory_make(directory);
    return status == STATUS_OK ? file_lock_wait(path, LOCK_TIMEOUT_MS, fd_out) : status;
}

static bool certificate_is_named(const X509 *certificate, const char *name) {
    char found[ub_common_name + 1] = "";
    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, found,
                              sizeof found);
    return strcmp(found, name) == 0;
}

static int64_t certificate_time_s(const ASN1_TIME *moment) {
    struct tm parts = {0};
    return ASN1_TIME_to_tm(moment, &parts) == 1 ? timegm(&parts) : 0;
}

static struct certificate_facts certificate_facts_of(const X509 *certificate) {
    int64_t begins_at_s = certificate_time_s(X509_get0_notBefore(certificate));
    int64_t expires_at_s = certificate_time_s(X509_get0_notAfter(certificate));
    return (struct certificate_facts){.key = key_pair_fingerprint(X509_get0_pubkey(certificate)),
                                      .renew_at_s = expires_at_s - (expires_at_s - begins_at_s) / 3,
                                      .expires_at_s = expires_at_s};
}

/* A certificate that is not valid yet was signed while this host's clock was wrong. */
static bool certificate_is_due(const X509 *certificate) {
    int64_t now_s = time(NULL);
    return now_s >= certificate_facts_of(certificate).renew_at_s ||
           now_s < certificate_time_s(X509_get0_notBefore(certificate));
}

enum status certificate_inspect(const char *directory, const char *name,
                                struct certificate_facts *facts_out) {
    struct key_pair pair = {0};
    enum status status = key_pair_read(&pair, KEY_PAIR_CERTIFICATE, directory, name);
    if (status == STATUS_OK) *facts_out = certificate_facts_of(pair.certificate);
    key_pair_free(&pair);
    return status;
}

/* ---- the certificate authority ---- */

static enum status authority_load(struct key_pair *authority, const char *directory) {
    if (key_pair_load(authority, directory, NEXT_AUTHORITY_FILE, NEXT_AUTHORITY_FILE) == STATUS_OK)
        return STATUS_OK; /* CERTIFICATE-4 */
    key_pair_free(authority);
    return key_pair_load(authority, directory, CERTIFICATE_AUTHORITY_FILE,
                         CERTIFICATE_AUTHORITY_KEY_FILE);
}

static enum status authority_write(const struct key_pair *authority, const char *directory) {
    enum status status =
        key_pair_write(authority, KEY_PAIR_KEY, directory, CERTIFICATE_AUTHORITY_KEY_FILE);
    if (status != STATUS_OK) return status;
    return key_pair_write(authority, KEY_PAIR_CERTIFICATE, directory, CERTIFICATE_AUTHORITY_FILE);
}

static enum status authority_generate(struct key_pair *authority) {
    const struct key_pair_subject subject = {.name = AUTHORITY_NAME, .lifetime_s = LONG_LIFETIME_S};
    key_pair_free(authority);
    return key_pair_certify(authority, &subject, NULL);
}

enum status certificate_authority_make(const char *directory, const char *client_directory) {
    struct key_pair authority = {0};
    int lock_fd = -1;
    enum status status = folder_lock(directory, CERTIFICATE_LOCK_FILE, &lock_fd);
    if (status != STATUS_OK) return status;
    status = authority_load(&authority, directory);
    if (status == STATUS_NOT_FOUND && authority.certificate == NULL) {
        bool is_adopted = client_directory != NULL &&
                          authority_load(&authority, client_directory) == STATUS_OK &&
                          certificate_is_named(authority.certificate, AUTHORITY_NAME);
        status = is_adopted ? STATUS_OK : authority_generate(&authority);
        if (status == STATUS_OK) status = authority_write(&authority, directory);
    }
    key_pair_free(&authority);
    file_unlock(lock_fd);
    return status;
}

static enum status authority_print(const struct key_pair *authority, struct slice *text_out) {
    BIO *bio = BIO_new(BIO_s_mem());
    char *text = malloc(CERTIFICATE_AUTHORITY_BYTES_MAX);
    if (bio == NULL || text == NULL) die_no_memory("a certificate");
    key_pair_print(authority, KEY_PAIR_CERTIFICATE, bio);
    key_pair_print(authority, KEY_PAIR_KEY, bio);
    const int size = BIO_read(bio, text, CERTIFICATE_AUTHORITY_BYTES_MAX);
    const bool fits = BIO_pending(bio) == 0; /* A generated CA is far smaller. */
    BIO_free(bio);
    if (fits)
        *text_out = slice_of(text, (size_t)size);
    else
        free(text);
    return fits ? STATUS_OK : STATUS_CORRUPT;
}

enum status certificate_authority_export(const char *directory, struct slice *text_out) {
    struct key_pair authority = {0};
    enum status status = authority_load(&authority, directory);
    if (status == STATUS_OK) status = authority_print(&authority, text_out);
    key_pair_free(&authority);
    return status;
}

enum status certificate_authority_generate(struct slice *text_out) {
    struct key_pair authority = {0};
    enum status status = authority_generate(&authority);
    if (status == STATUS_OK) status = authority_print(&authority, text_out);
    key_pair_free(&authority);
    return status;
}

static enum status authority_parse(struct key_pair *authority, struct slice text) {
    bool is_valid = text.size <= CERTIFICATE_AUTHORITY_BYTES_MAX &&
                    key_pair_parse(authority, KEY_PAIR_CERTIFICATE, text) == STATUS_OK &&
                    key_pair_parse(authority, KEY_PAIR_KEY, text) == STATUS_OK &&
                    X509_check_private_key(authority->certificate, authority->key) == 1 &&
                    X509_check_ca(authority->certificate) == 1;
    ERR_clear_error();
    return is_valid ? STATUS_OK : STATUS_INVALID;
}

enum status certificate_authority_import(const char *directory, struct slice text) {
    struct key_pair authority = {0};
    int lock_fd = -1;
    enum status status = authority_parse(&authority, text);
    if (status == STATUS_OK) status = folder_lock(directory, CERTIFICATE_LOCK_FILE, &lock_fd);
    if (status == STATUS_OK) {
        status = authority_write(&authority, directory);
        file_unlock(lock_fd);
    }
    key_pair_free(&authority);
    return status;
}

/* ---- the host ---- */

/* Reads a key, or generates and writes it if its file is missing. */
static enum status key_provide(struct key_pair *pair, const char *directory, const char *name) {
    enum status status = key_pair_read(pair, KEY_PAIR_KEY, directory, name);
    if (status != STATUS_NOT_FOUND) return status;
    key_pair_generate(pair);
    return key_pair_write(pair, KEY_PAIR_KEY, directory, name);
}

enum status certificate_host_key_make(const char *directory, struct fingerprint *fingerprint_out) {
    struct key_pair host = {0};
    int lock_fd = -1;
    enum status status = folder_lock(directory, CERTIFICATE_LOCK_FILE, &lock_fd);
    if (status != STATUS_OK) return status;
    status = key_provide(&host, directory, CERTIFICATE_HOST_KEY_FILE);
    if (status == STATUS_OK) *fingerprint_out = key_pair_fingerprint(host.key);
    key_pair_free(&host);
    file_unlock(lock_fd);
    return status;
}

/* Adds an IP address, with or without brackets, or a DNS name. Returns false for any other text. */
static bool addresses_add(GENERAL_NAMES *addresses, const char *address) {
    static const char dns_letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    char text[DNS_NAME_BYTES_MAX + 1];
    struct in6_addr number;
    size_t size = strlen(address);
    if (size == 0 || size > DNS_NAME_BYTES_MAX) return false;
    bool has_brackets = size > 2 && address[0] == '[' && address[size - 1] == ']';
    snprintf(text, sizeof text, "%.*s", (int)(has_brackets ? size - 2 : size),
             has_brackets ? address + 1 : address);
    bool is_ip = inet_pton(AF_INET, text, &number) == 1 || inet_pton(AF_INET6, text, &number) == 1;
    if (!is_ip && strspn(address, dns_letters) != size) return false;
    GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, is_ip ? GEN_IPADD : GEN_DNS, text, 0);
    if (name == NULL) die_no_memory("a certificate");
    for (int i = 0; i < sk_GENERAL_NAME_num(addresses); i++) {
        if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(addresses, i), name) != 0) continue;
        GENERAL_NAME_free(name);
        return true;
    }
    if (sk_GENERAL_NAME_push(addresses, name) == 0) die_no_memory("a certificate");
    return true;
}

static GENERAL_NAMES *addresses_of_loopback(void) {
    GENERAL_NAMES *addresses = GENERAL_NAMES_new();
    if (addresses == NULL) die_no_memory("a certificate");
    (void)addresses_add(addresses, "localhost");
    (void)addresses_add(addresses, "127.0.0.1");
    (void)addresses_add(addresses, "::1");
    return addresses;
}

/* `subject` has the host's name, its addresses and the lifetime. */
static enum status host_certify_as(struct key_pair *host, struct key_pair_subject subject,
                                   const struct key_pair *authority) {
    const struct fingerprint cluster = key_pair_fingerprint(authority->key);
    char organization[48];
    snprintf(organization, sizeof organization, "Tessera cluster %02x%02x%02x%02x",
             cluster.bytes[0], cluster.bytes[1], cluster.bytes[2], cluster.bytes[3]);
    subject.organization = organization;
    subject.purposes = "serverAuth,clientAuth";
    return key_pair_certify(host, &subject, authority);
}

static enum status host_certify(struct key_pair *host, const struct certificate_request *request,
                                const struct key_pair *authority) {
    const struct key_pair_subject subject = {
        .name = request->host,
        .addresses = addresses_of_loopback(),
        .lifetime_s = request->lifetime_s != 0 ? request->lifetime_s : HOST_LIFETIME_S};
    bool is_valid = request->host[0] != '\0';
    for (size_t i = 0; i < CERTIFICATE_ADDRESSES_MAX && request->addresses[i] != NULL; i++)
        is_valid = is_valid && addresses_add(subject.addresses, request->addresses[i]);
    (void)addresses_add(subject.addresses, request->host); /* It need not be a DNS name. */
    enum status status = is_valid ? host_certify_as(host, subject, authority) : STATUS_INVALID;
    GENERAL_NAMES_free(subject.addresses);
    return status;
}

enum status certificate_host_sign(const char *directory,
                                  const struct certificate_request *request) {
    struct key_pair authority = {0}, host = {0};
    int lock_fd = -1;
    enum status status = folder_lock(directory, CERTIFICATE_LOCK_FILE, &lock_fd);
    if (status != STATUS_OK) return status;
    status = authority_load(&authority, directory);
    if (status == STATUS_OK)
        status = key_pair_read(&host, KEY_PAIR_KEY, directory, CERTIFICATE_HOST_KEY_FILE);
    if (status == STATUS_OK) status = host_certify(&host, request, &authority);
    if (status == STATUS_OK)
        status = key_pair_write(&host, KEY_PAIR_CERTIFICATE, directory, CERTIFICATE_HOST_FILE);
    key_pair_free(&authority);
    key_pair_free(&host);
    file_unlock(lock_fd);
    return status;
}

/* ---- replacing the CA (CERTIFICATE-4) ---- */

static enum status host_sign_again(const char *directory, const struct key_pair *authority) {
    char name[ub_common_name + 1] = "";
    struct key_pair host = {0};
    enum status status =
        key_pair_load(&host, directory, CERTIFICATE_HOST_FILE, CERTIFICATE_HOST_KEY_FILE);
    if (status == STATUS_OK) {
        X509_NAME_get_text_by_NID(X509_get_subject_name(host.certificate), NID_commonName, name,
                                  sizeof name);
        const struct key_pair_subject subject = {
            .name = name,
            .addresses = X509_get_ext_d2i(host.certificate, NID_subject_alt_name, NULL, NULL),
            .lifetime_s = HOST_LIFETIME_S};
        X509_free(host.certificate);
        host.certificate = NULL;
        status = host_certify_as(&host, subject, authority);
        GENERAL_NAMES_free(subject.addresses);
    }
    if (status == STATUS_OK)
        status = key_pair_write(&host, KEY_PAIR_CERTIFICATE, directory, CERTIFICATE_HOST_FILE);
    key_pair_free(&host);
    return status;
}

/* Makes `text` the CA. An empty text only completes an earlier change. */
static enum status authority_change(const char *directory, struct slice text) {
    char path[PATH_MAX];
    struct key_pair authority = {0};
    int lock_fd = -1;
    snprintf(path, sizeof path, "%s/" NEXT_AUTHORITY_FILE, directory);
    if (text.size == 0 && !file_exists(path)) return STATUS_OK;
    enum status status = folder_lock(directory, CERTIFICATE_LOCK_FILE, &lock_fd);
    if (status != STATUS_OK) return status;
    if (text.size > 0) status = file_write(path, text);
    if (status == STATUS_OK) status = authority_load(&authority, directory);
    if (status == STATUS_OK) status = authority_write(&authority, directory);
    if (status == STATUS_OK) status = host_sign_again(directory, &authority);
    if (status == STATUS_OK) (void)unlink(path);
    key_pair_free(&authority);
    file_unlock(lock_fd);
    return status;
}

enum status certificate_authority_replace(const char *directory, struct slice text) {
    struct key_pair authority = {0};
    const enum status status = authority_parse(&authority, text);
    key_pair_free(&authority);
    return status == STATUS_OK ? authority_change(directory, text) : status;
}

/* ---- renewal ---- */

static bool file_is_due(const char *directory, const char *name) {
    struct key_pair pair = {0};
    bool is_due = key_pair_read(&pair, KEY_PAIR_CERTIFICATE, directory, name) != STATUS_OK ||
                  certificate_is_due(pair.certificate);
    key_pair_free(&pair);
    return is_due;
}

static enum status file_renew(const char *directory, const char *name, int64_t lifetime_s,
                              bool *is_renewed_out) {
    struct key_pair authority = {0}, pair = {0};
    if (!file_is_due(directory, name)) return STATUS_OK;
    enum status status = authority_load(&authority, directory);
    if (status == STATUS_OK) status = key_pair_read(&pair, KEY_PAIR_CERTIFICATE, directory, name);
    if (status == STATUS_OK) status = key_pair_extend(pair.certificate, lifetime_s, &authority);
    if (status == STATUS_OK) status = key_pair_write(&pair, KEY_PAIR_CERTIFICATE, directory, name);
    if (status == STATUS_OK) *is_renewed_out = true;
    key_pair_free(&authority);
    key_pair_free(&pair);
    return status;
}

enum status certificate_renew(const char *directory, bool *is_renewed_out) {
    int lock_fd = -1;
    *is_renewed_out = false;
    enum status status = authority_change(directory, SLICE_EMPTY);
    if (status != STATUS_OK) return status;
    if (!file_is_due(directory, CERTIFICATE_AUTHORITY_FILE) &&
        !file_is_due(directory, CERTIFICATE_HOST_FILE))
        return STATUS_OK;
    status = folder_lock(directory, CERTIFICATE_LOCK_FILE, &lock_fd);
    if (status != STATUS_OK) return status;
    status = file_renew(directory, CERTIFICATE_AUTHORITY_FILE, LONG_LIFETIME_S, is_renewed_out);
    if (status == STATUS_OK)
        status = file_renew(directory, CERTIFICATE_HOST_FILE, HOST_LIFETIME_S, is_renewed_out);
    file_unlock(lock_fd);
    return status;
}

/* ---- the certificate for MySQL clients ---- */

static bool certificates_have_same_addresses(const X509 *one, const X509 *other) {
    X509_EXTENSION *first = X509_get_ext(one, X509_get_ext_by_NID(one, NID_subject_alt_name, -1));
    X509_EXTENSION *second =
        X509_get_ext(other, X509_get_ext_by_NID(other, NID_subject_alt_name, -1));
    return first != NULL && second != NULL &&
           ASN1_STRING_cmp(X509_EXTENSION_get_data(first), X509_EXTENSION_get_data(second)) == 0;
}

/* Returns whether the certificate for clients has to be generated. `host` is empty on a machine
 * that has no host certificate. A file that cannot be read may be the operator's, so it stays. */
static bool server_is_wanted(const char *client_directory, const struct key_pair *authority,
                             const struct key_pair *host) {
    struct key_pair server = {0}, published = {0};
    enum status status =
        key_pair_read(&server, KEY_PAIR_CERTIFICATE, client_directory, SERVER_FILE);
    bool is_wanted = status == STATUS_NOT_FOUND;
    if (status == STATUS_OK && host->key != NULL &&
        certificate_is_named(server.certificate, SERVER_NAME))
        is_wanted = certificate_is_due(server.certificate) ||
                    !certificates_have_same_addresses(server.certificate, host->certificate) ||
                    X509_verify(server.certificate, host->key) != 1 ||
                    key_pair_read(&published, KEY_PAIR_CERTIFICATE, client_directory,
                                  CERTIFICATE_AUTHORITY_FILE) != STATUS_OK ||
                    X509_cmp(published.certificate, authority->certificate) != 0;
    ERR_clear_error();
    key_pair_free(&server);
    key_pair_free(&published);
    return is_wanted;
}

/* Writes the certificate for clients, followed by the issuer's unless that is a root. It frees
 * `addresses`. */
static enum status server_write(const char *client_directory, GENERAL_NAMES *addresses,
                                const struct key_pair *issuer) {
    char path[PATH_MAX], *bytes = NULL;
    struct key_pair server = {0};
    const struct key_pair_subject subject = {.name = SERVER_NAME,
                                             .addresses = addresses,
                                             .purposes = "serverAuth",
                                             .lifetime_s = LONG_LIFETIME_S};
    BIO *text = BIO_new(BIO_s_mem());
    if (text == NULL) die_no_memory("a certificate");
    enum status status = key_provide(&server, client_directory, SERVER_KEY_FILE);
    if (status == STATUS_OK) status = key_pair_certify(&server, &subject, issuer);
    if (status == STATUS_OK) {
        key_pair_print(&server, KEY_PAIR_CERTIFICATE, text);
        if (!certificate_is_named(issuer->certificate, AUTHORITY_NAME))
            key_pair_print(issuer, KEY_PAIR_CERTIFICATE, text);
        long size = BIO_get_mem_data(text, &bytes);
        snprintf(path, sizeof path, "%s/" SERVER_FILE, client_directory);
        status = file_write(path, slice_of(bytes, (size_t)size));
    }
    BIO_free(text);
    GENERAL_NAMES_free(addresses);
    key_pair_free(&server);
    return status;
}

/* The key of a machine's own CA is written too, so that the operator can sign with it. */
static enum status server_generate_alone(const char *client_directory, struct key_pair *authority) {
    enum status status = authority_generate(authority);
    if (status == STATUS_OK) status = authority_write(authority, client_directory);
    if (status != STATUS_OK) return status;
    return server_write(client_directory, addresses_of_loopback(), authority);
}

/* Follows CERTIFICATE-3. The CA is published last, so that an interrupted change is repeated. */
static enum status server_generate_for_host(const char *client_directory,
                                            const struct key_pair *authority,
                                            const struct key_pair *host) {
    struct key_pair issuer = {.key = host->key};
    enum status status = key_pair_certify_key(&issuer, LONG_LIFETIME_S, authority);
    if (status == STATUS_OK)
        status = server_write(client_directory,
                              X509_get_ext_d2i(host->certificate, NID_subject_alt_name, NULL, NULL),
                              &issuer);
    X509_free(issuer.certificate);
    if (status != STATUS_OK) return status;
    return key_pair_write(authority, KEY_PAIR_CERTIFICATE, client_directory,
                          CERTIFICATE_AUTHORITY_FILE);
}

enum status certificate_provide_for_clients(const char *client_directory, const char *directory) {
    struct key_pair authority = {0}, host = {0};
    int lock_fd = -1;
    enum status status = directory == NULL ? STATUS_OK : authority_load(&authority, directory);
    if (status == STATUS_OK && directory != NULL)
        status = key_pair_load(&host, directory, CERTIFICATE_HOST_FILE, CERTIFICATE_HOST_KEY_FILE);
    /* The first look takes no lock, because the operator's folder may be read-only. */
    if (status == STATUS_OK && server_is_wanted(client_directory, &authority, &host))
        status = folder_lock(client_directory, SERVER_FILE ".lock", &lock_fd);
    if (status == STATUS_OK && lock_fd >= 0) {
        if (server_is_wanted(client_directory, &authority, &host))
            status = directory == NULL
                         ? server_generate_alone(client_directory, &authority)
                         : server_generate_for_host(client_directory, &authority, &host);
        file_unlock(lock_fd);
    }
    key_pair_free(&authority);
    key_pair_free(&host);
    return status;
}
