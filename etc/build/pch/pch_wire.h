/* The precompiled headers that most files of server/ and sim/ include. */
#include "base/wait.h"
#include "row/table/table.h"
#include "wire/configuration.h"
#include "wire/step.h"
