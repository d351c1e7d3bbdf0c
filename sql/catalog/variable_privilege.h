/* sql/catalog/variable_privilege.h: the privileges that are needed to set system variables. */
#ifndef SQL_CATALOG_VARIABLE_PRIVILEGE_H
#define SQL_CATALOG_VARIABLE_PRIVILEGE_H

#include "sql/catalog/privilege.h"
#include "sql/session/variable.h"

#define SETS_GLOBALS (PRIVILEGE(SUPER) | PRIVILEGE(SYSTEM_VARIABLES_ADMIN))

/* Returns the privileges of which one is needed to set the session value, or 0 if none is. These
 * are the restricted variables of MySQL 8.4. */
uint64_t variable_session_privileges(enum variable variable);

#endif
