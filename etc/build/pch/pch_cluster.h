/* The precompiled headers that most files of cluster/ include. */
#include "cluster/cluster_private.h"
