/* sim/core/planted_fault.c: the selected fault. No installed program links this file, so an object
 * with planted faults in such a program would be a link error. */
#include "sim/core/planted_fault.h"

enum planted_fault planted_fault = FAULT_NONE;
