/* sim/sql_client.h: a client that speaks SQL through a session (sql/sql.h), on a fiber of its own:
 * what it says, what it is told, and what it may believe then. What it talks about is its owner's
 * affair (sim/shop.h, sim/depot.h).
 *
 *   wait until the daemon serves -> a session -> one turn of the owner's -> rest -> ...
 *
 *   (SQL-CLIENT-1) Before a statement that may commit is sent, the history says TRYING; only a
 *       clear answer moves it on. So whatever dies in between, the history never claims more than a
 *       real client could know.
 *   (SQL-CLIENT-2) Full memory is an answer to who asks for more; who reads, gives back or ends a
 *       transaction never gets it. */
#ifndef SIM_SQL_CLIENT_H
#define SIM_SQL_CLIENT_H

#include "sim/workload.h"
#include "sql/sql.h"

#define SQL_CLIENT_NUMBERS 6 /* columns of an answer that are looked at */

struct sql_client;

struct sql_client_options {
    struct workload_options common;
    struct sql_server *server;
    bool *is_open; /* accounts have been read: sessions may begin; of the daemon */
    uint64_t connection_id;
    uint64_t pause_us_max;                       /* between two turns */
    void (*turn)(struct sql_client *sql_client); /* with a session */
};

struct sql_client {
    struct sql_client_options options;
    struct fiber fiber;
    struct waiter waiter;
    struct random random;
    struct arena arena; /* of one turn */
    struct session *session;
    void *stack;
    bool is_busy;    /* within a turn */
    bool is_at_home; /* the owner's: this session has its database and tables */
};

/* The owner keeps the talker inside a struct of its own, and may go on with `random` from the
 * seed. */
void sql_client_open(struct sql_client *sql_client, const struct sql_client_options *options);
/* A fiber without a session, which answers the questions of the other SQL daemons. */
void sql_client_open_answerer(struct sql_client *sql_client,
                              const struct sql_client_options *options);
/* The fiber will not run again. */
void sql_client_forget(struct sql_client *sql_client);
/* Lets time pass; within a turn the session is idle meanwhile. */
void sql_client_rest(struct sql_client *sql_client, uint64_t us);

struct sql_client_answer {
    struct result_sink sink;
    struct sql_client *sql_client;
    struct slice text; /* of the statement */
    uint16_t error;    /* 0: none */
    uint64_t affected, last_insert_id;
    int64_t numbers[SQL_CLIENT_NUMBERS]; /* of the last row; NULL is 0 */
    uint64_t row_count;
    void (*visit)(struct sql_client *sql_client, const int64_t *numbers); /* NULL: nobody looks */
};

struct sql_client_answer answer_to(struct sql_client *sql_client);
/* true: no error. Texts of more than a line come whole; they live until the answer is looked at. */
bool say_text(struct sql_client_answer *answer, struct slice text);
PRINTF_LIKE(2, 3) bool say(struct sql_client_answer *answer, const char *format, ...);
/* What an autocommit statement or a COMMIT has come to. */
enum fate fate_of(const struct sql_client_answer *answer);
/* A statement of a transaction was refused: nothing of it is there, whatever comes (X7). */
void give_up(struct sql_client_answer *answer);
/* Counts what a transaction has come to. */
void note(struct sql_client *sql_client, enum fate fate);

#endif
