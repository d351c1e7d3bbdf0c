/* object_name.h: names of dictionary objects that the controller and the SQL daemons both use. */
#ifndef ROW_TABLE_OBJECT_NAME_H
#define ROW_TABLE_OBJECT_NAME_H

/* An account's dictionary object is named by this prefix, the user name, '@' and the host. */
#define ACCOUNT_OBJECT_PREFIX "account/"

#endif
