/* info_accounts.h: iteration over the accounts, for the virtual tables that list them. */
#ifndef SQL_CATALOG_INFO_ACCOUNTS_H
#define SQL_CATALOG_INFO_ACCOUNTS_H

#include "sql/catalog/account.h"
#include "sql/catalog/info_schema.h"

typedef enum status info_on_account(struct info_row *row, const struct account *account);
/* Visits every account. It is meant for the tables of `mysql`, which need SELECT to be read. */
MUST_USE enum status info_each_account(struct info_row *row, info_on_account *visit);

#endif
