/* The precompiled headers that most files of storage/, above rows/, include. */
#include "storage/state/state.h"
