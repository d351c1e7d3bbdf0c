/* The precompiled headers that most files of server/ include. */
#include "base/wait.h"
#include "row/table/table.h"
#include "wire/configuration.h"
#include "wire/step.h"
