/* server/front/password.h: the checks of passwords, on the worker thread or from a cache. */
#ifndef SERVER_FRONT_PASSWORD_H
#define SERVER_FRONT_PASSWORD_H

#include "server/front/connection.h"

enum { PASSWORD_SECRET_BYTES_MAX = 512 };

/* (fiber) Checks a password against caching_sha2_password hashes. Returns STATUS_OK if it matches
 * one, and STATUS_CANCELLED if the connection is closing. */
MUST_USE enum status password_verify(struct connection *connection,
                                     const struct verification *verification);
/* (fiber) Decrypts with the server's RSA key into `memory`, which has PASSWORD_SECRET_BYTES_MAX
 * bytes and which the caller wipes. Returns STATUS_CANCELLED if the connection is closing. */
MUST_USE enum status password_decrypt(struct connection *connection, struct slice encrypted,
                                      uint8_t *memory, struct slice *secret_out);
/* Abandons the job of the worker thread that the connection is waiting for, if there is one. */
void password_abandon(struct connection *connection);

/* Returns the digest of the password that the account last logged in with, or an empty slice. */
struct slice password_cache_find(struct front *front, const struct sql_account *account);
void password_cache_put(struct front *front, const struct sql_account *account,
                        struct slice digest);
/* Wipes and frees the cache. */
void password_cache_clear(struct front *front);

/* These are the callbacks sql_server_options.password_check and password_make. */
MUST_USE enum status password_check(void *context, struct slice plugin, struct slice password,
                                    struct slice stored);
MUST_USE enum status password_make(void *context, struct slice plugin, struct slice password,
                                   struct arena *arena, struct slice *stored_out);
/* (fiber) Checks a clear-text password for an account of either plugin. `account` is NULL for an
 * unknown user. Returns STATUS_OK, STATUS_DENIED or STATUS_CANCELLED. */
MUST_USE enum status password_prove(struct connection *connection,
                                    const struct sql_account *account, struct slice password);

#endif
