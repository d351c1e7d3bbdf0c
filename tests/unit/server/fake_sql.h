/* tests/unit/server/fake_sql.h: minimal replacements for sql/ and cluster/, so that server/ can be
 * tested alone.
 *
 * A session answers "SELECT 1" with one row, "SLEEP" after 20 ms, "ROWS" with 100,000 rows, and
 * everything else with an error. The account root has no password. The accounts ada and ada_native
 * have the password "lovelace", with caching_sha2_password and mysql_native_password.
 */
#ifndef TESTS_UNIT_SERVER_FAKE_SQL_H
#define TESTS_UNIT_SERVER_FAKE_SQL_H

#include "sql/sql.h"

struct cluster *fake_cluster_open(void);
void fake_cluster_close(struct cluster *cluster);

#endif
