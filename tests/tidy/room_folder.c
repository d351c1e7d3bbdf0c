/* as sql/plan/rewrite/merge.c: arrow */
#include "sql/exec/exec.h"
#include "sql/expr/json/path.h"
#include "sql/plan/private.h"
