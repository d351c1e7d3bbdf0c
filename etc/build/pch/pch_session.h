/* The precompiled headers that most files of sql/, from session/ on, include. */
#include "cluster/table.h"
#include "sql/session/session.h"
