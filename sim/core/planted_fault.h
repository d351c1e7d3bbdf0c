/* sim/core/planted_fault.h: selects a planted fault at run time.
 *
 * sim/meson.build compiles each .c file that uses PLANTED a second time, with this header in front.
 * Those objects replace the normal ones in the simulator. They fit the rest of the libraries,
 * because the macro is then no constant, and so no type can depend on it.
 */
#ifndef SIM_CORE_PLANTED_FAULT_H
#define SIM_CORE_PLANTED_FAULT_H

#include "base/planted.h"

enum planted_fault {
    FAULT_NONE,
#define FAULT(id, name, rules, checker, features, description) FAULT_##id,
#include "sim/core/planted_faults.def"
#undef FAULT
    FAULT_COUNT
};

/* The fault that all nodes in this process have. Set it before the first node starts. */
extern enum planted_fault planted_fault;

#undef PLANTED
#define PLANTED(id) (planted_fault == FAULT_##id)

#endif
