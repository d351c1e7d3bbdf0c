#include <criterion/criterion.h>
#include <signal.h>

#include "base/machine.h"

enum { IDLE, BUSY, DONE };

static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(BUSY)},
    [BUSY] = {"busy", TO(IDLE) | TO(DONE)},
    [DONE] = {"done", 0},
};

Test(machine, legal_moves_are_made) {
    struct machine machine;
    machine_open(&machine, states, IDLE);
    machine_move(&machine, BUSY);
    machine_move(&machine, DONE);
    cr_assert_eq(machine.state, DONE);
    cr_assert_str_eq(machine_state_name(&machine), "done");
}

Test(machine, an_illegal_move_aborts, .signal = SIGABRT) {
    struct machine machine;
    machine_open(&machine, states, IDLE);
    machine_move(&machine, DONE);
}

Test(machine, an_invalid_state_aborts, .signal = SIGABRT) {
    struct machine machine;
    machine_open(&machine, states, IDLE);
    machine_move(&machine, 64);
}
