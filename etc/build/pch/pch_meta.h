/* The precompiled headers that most files of meta/ include. */
#include "meta/state/state.h"
