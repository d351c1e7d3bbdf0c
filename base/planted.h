/* base/planted.h: marks the places of planted faults, which are deliberate bugs that test the
 * simulator's checkers. sim/core/planted_faults.def lists them.
 *
 * The macro is false in every library and installed program, so the compiler drops the faulty code.
 * Only for the simulator, the .c files that use it are compiled again with another definition
 * (sim/core/planted_fault.h). A header must not use it, because its includers are compiled once.
 */
#ifndef BASE_PLANTED_H
#define BASE_PLANTED_H

#include <stdbool.h>

#define PLANTED(id) false

#endif
