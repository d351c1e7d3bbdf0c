/* row/object_name.h: the names of dictionary objects that both meta and SQL daemons interpret. */
#ifndef ROW_OBJECT_NAME_H
#define ROW_OBJECT_NAME_H

/* The name of an account's object is this prefix, the user, '@' and the host. */
#define ACCOUNT_OBJECT_PREFIX "account/"

#endif
