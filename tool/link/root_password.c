/* root_password.c: `tessera up --generate-root-password`.
 *
 * The password reaches the SQL daemons as that of `tessera reset-root` does. Each daemon gets the
 * file, so that none accepts a client while root still has no password.
 */
#include "tool/link/root_password.h"

#include <stdio.h>

#include "io/file.h"
#include "server/process/secret.h"

static enum status option_file_write(const char *path, struct slice password) {
    char text[256];
    snprintf(text, sizeof text, "[client]\npassword=%.*s\n", (int)MIN(password.size, (size_t)200),
             (const char *)password.data);
    enum status status = file_write(path, slice_of_text(text));
    explicit_bzero(text, sizeof text);
    return status;
}

enum status root_password_generate(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    struct slice password = SLICE_EMPTY;
    enum status status = STATUS_OK;
    for (uint32_t i = deployment_nodes(deployment, nodes); status == STATUS_OK && i-- > 0;) {
        if (nodes[i].role != ROLE_SQL) continue;
        deployment_path(deployment, NULL, nodes[i].name, path);
        status = directory_make(path);
        deployment_path(deployment, &nodes[i], SECRET_ROOT_PASSWORD_FILE, path);
        if (status == STATUS_OK)
            status = password.size == 0 ? secret_make(path) : file_write(path, password);
        if (status == STATUS_OK && password.size == 0) password = secret_read(path);
    }
    deployment_path(deployment, NULL, ROOT_PASSWORD_FILE, path);
    if (status == STATUS_OK) status = option_file_write(path, password);
    if (password.size > 0) secret_free(password);
    return status;
}

bool root_password_renew(const struct deployment *deployment, struct slice password) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, ROOT_PASSWORD_FILE, path);
    enum status status = file_exists(path) ? option_file_write(path, password) : STATUS_OK;
    if (status != STATUS_OK) log_error("cannot write %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}
