/* base/machine.h: state machines with a table of legal transitions.
 *
 * The states are an enum with at most 64 values, private to the file that owns the machine. A
 * constant table has a row for each state, with its name and the states that may follow it. Only
 * machine_move changes the state, so every transition is checked. base/fiber.c has a short
 * example.
 */
#ifndef BASE_MACHINE_H
#define BASE_MACHINE_H

#include "base/bytes.h"

#define BIT(number) ((uint64_t)1 << (number))
/* In a table of states, this allows the transition to `state`. */
#define TO(state) BIT(state)

struct machine_state {
    const char *name;
    uint64_t moves; /* The legal next states, as TO(a) | TO(b), or 0 for a final state. */
};

struct machine {
    const struct machine_state *states;
    const char *name; /* The kind of machine, or NULL. */
    uint64_t id;      /* Identifies this machine among those of its kind. */
    uint8_t state;    /* Any code may read it, but only machine_move writes it. */
};

void machine_open(struct machine *machine, const struct machine_state *states, uint8_t first);
/* Names the machine in the message about an illegal transition. `name` is not copied. */
void machine_set_name(struct machine *machine, const char *name, uint64_t id);
/* Changes the state. The process ends if the table does not allow the transition. */
void machine_move(struct machine *machine, uint8_t to);

static inline const char *machine_state_name(const struct machine *machine) {
    return machine->states[machine->state].name;
}

#endif
