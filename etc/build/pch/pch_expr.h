/* The precompiled headers that most files of sql/, between parse/ and session/, include. */
#include "base/wait.h"
#include "sql/common/error.h"
#include "sql/expr/expr.h"
#include "sql/parse/ast.h"
