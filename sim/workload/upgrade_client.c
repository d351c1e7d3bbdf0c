/* upgrade_client.c: the client of sim/workload/upgrade_client.h. */
#include "sim/workload/upgrade_client.h"

#define PAUSE_US_MAX 60000

static void upgrade_turn(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        client->has_tables = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS levels");
    if (sql_run(&answer, "CREATE TABLE levels.serial (id INT AUTO_INCREMENT PRIMARY KEY)"))
        (void)sql_run(&answer, "INSERT INTO levels.serial VALUES (), ()");
    else
        (void)sql_run(&answer, "DROP TABLE levels.serial");
}

void upgrade_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, upgrade_turn, PAUSE_US_MAX);
}
