/* sim/core/sim.h: a deterministic simulator of time, the network, disks and processes.
 *
 * The simulator runs the same state machines as the daemons in server/, in one thread, with virtual
 * time and seeded randomness. Everything that happens is an event in one queue, ordered by time and
 * sequence number. The same seed therefore always gives the same events, and a running hash over
 * them (the trace hash) verifies this.
 *
 *   - A process is a set of nodes that start and stop together. A crash frees all memory of their
 *     state machines. Their disks survive, but may lose writes that were not synced.
 *   - Messages between processes travel as encoded frames. They arrive in order unless a fault
 *     reorders or repeats them. A broken connection loses the frames in flight, and both sides are
 *     notified. Messages inside a process are never lost.
 *   (SIM-1) A paused process receives no events. When it resumes, it receives all the events that
 *       it missed, stamped with the current time.
 *   - This layer never inspects a state machine. The checkers do that (checker.h).
 */
#ifndef SIM_CORE_SIM_H
#define SIM_CORE_SIM_H

#include "base/random.h"
#include "wire/step.h"

/* The true wall time at the simulator's time 0, in microseconds since 1970. */
#define SIM_EPOCH_US INT64_C(1700000000000000)

/* Enough for 144 storage nodes, as many SQL daemons, and the controllers. */
#define SIM_NODES_MAX     304
#define SIM_PROCESSES_MAX SIM_NODES_MAX
/* The most processes of a world that keeps sets of them in one word, or a table of all pairs. */
#define SIM_FEW_PROCESSES_MAX 32
#define SIM_SHARDS_MAX        256

struct scheduler;
struct sim;
struct sim_loop;
struct sim_disk;
struct sim_config_store;

/* The callbacks that open and step one kind of state machine. `context` belongs to the caller of
 * sim_add_node. The state machine must allocate only from `source`, so that a crash can free all of
 * its memory. */
struct sim_machine {
    void *(*open)(void *context, struct chunk_source *source, uint64_t now_us, struct effects *out);
    void (*step)(void *machine, const struct event *event, struct effects *out);
    /* Optional. Runs the machine's fibers after every step, and may add effects. */
    void (*after)(void *machine, uint64_t now_us, struct effects *out);
    /* Optional. Runs just before a crash frees the machine's memory. It should only tell the
     * sanitizers that the machine's fibers are gone. */
    void (*forget)(void *machine);
    /* Optional. Returns the scheduler whose quanta the machine gets as EVENT_QUANTUM. */
    struct scheduler *(*scheduler)(void *machine);
    /* Returns the microseconds of the step that has just ended, which include `base_ns` for the
     * event and its messages. A machine with a scheduler must have this. */
    uint64_t (*charge)(void *context, void *machine, const struct event *event, uint64_t base_ns);
};

/* The latencies and fault rates of a simulation. A rate is the number of times that the fault
 * happens in 10,000 opportunities. */
struct sim_faults {
    uint32_t delay_us_min, delay_us_max; /* latency of a message between processes */
    uint32_t slow_message_rate;          /* A message is delayed by up to 50 ms more. */
    uint32_t slow_unlock_rate;           /* An UNLOCK message is delayed by up to 150 ms more. */
    uint32_t break_rate;                 /* The connection breaks instead of carrying a message. */
    /* The rate at which the other nodes are notified at once that a process has ended. In the other
     * cases they must detect its death by a timeout. */
    uint32_t death_notice_rate;
    uint32_t repeat_rate, reorder_rate;
    uint32_t disk_us_min, disk_us_max, slow_disk_rate;
    uint32_t slow_read_rate; /* A read of a sorted file takes so long that commits overtake it. */
    /* The time that a sync takes for each dirty byte. If it is not 0, disk operations also queue up
     * (disk.c). */
    uint32_t sync_ns_per_byte;
    /* The configuration store loses its reply, or takes 100 ms longer. */
    uint32_t lost_reply_rate, slow_store_rate;
    /* A power loss tears an unsynced write, instead of keeping or losing all of it. */
    uint32_t torn_rate;
};

/* The virtual time of work in the nodes that have a scheduler (sim_loop.h). */
struct sim_costs {
    /* The time of any step. If it is 0, only quanta take time, and they delay no other event. */
    uint32_t step_ns;
    uint32_t byte_ns;    /* A byte of a message, of a write buffer, or of a fiber's work. */
    uint32_t row_ns;     /* An index entry that a scan examines. */
    uint32_t touch_ns;   /* An allocation or a release of row memory. */
    uint32_t quantum_ns; /* Each step of a quantum takes this much longer. */
    /* At this rate, a step of a quantum postpones the next quantum by up to 10 ms. Faults and other
     * requests then meet the queued work. */
    uint32_t late_quantum_rate;
};

struct sim_counts {
    uint64_t events, messages, breaks, repeats, crashes, restarts, pauses, cuts;
    uint64_t checkpoints, stops, death_notices;
    uint64_t changes_asked, orphan_changes, full_disks, bit_flips, wipes;
    uint64_t stalled_disks, contended_steps; /* The latter are those of contended quanta. */
    /* The operations that the shared store has performed, and the writes of the own store after the
     * shared one had a value. */
    uint64_t shared_operations, writes_after_move;
    /* How often a write of the log has waited for space or for a stalled disk, and how many blocks
     * of checkpoints did not fit. */
    uint64_t space_waits, stall_waits, unfit_blocks;
};

/* Observes one step of a node, before its effects are carried out. `message` is the message that
 * the node received, or NULL for any other event. */
typedef void sim_observer(void *context, uint16_t node, const struct message *message,
                          const struct effects *effects);

/* Creates a simulation without nodes. Free it with sim_close. */
struct sim *sim_open(uint64_t seed, const struct sim_faults *faults);
void sim_close(struct sim *sim);
/* Makes work take time. No node may have started yet. */
void sim_set_costs(struct sim *sim, const struct sim_costs *costs);
struct sim_loop *sim_loop_of(const struct sim *sim, uint16_t node_number);

/* Adds a node to a process, but does not start it. Processes are numbered from 0. `context` must
 * outlive the simulation. */
void sim_add_node(struct sim *sim, uint16_t node_number, uint32_t process,
                  const struct sim_machine *machine, void *context);
/* Starts a process that is down. Its nodes recover from their disks. */
void sim_start(struct sim *sim, uint32_t process);
/* Between these two calls, sim_start does nothing for the process. A process that ends with
 * STOP_REMOVED is kept down in this way too. */
void sim_keep_down(struct sim *sim, uint32_t process);
void sim_allow_start(struct sim *sim, uint32_t process);
/* Delivers a message from outside the simulation, such as a command of the tool. It is lost if the
 * receiver does not exist or is down. */
void sim_inject(struct sim *sim, const struct message *message);
/* Simulates a power loss. The process ends, and its unsynced writes may be lost or torn. */
void sim_crash(struct sim *sim, uint32_t process);
/* Simulates kill -9. The process ends, but its unsynced writes survive in the page cache. */
void sim_kill(struct sim *sim, uint32_t process);
void sim_pause(struct sim *sim, uint32_t process);
void sim_resume(struct sim *sim, uint32_t process);
enum sim_state { SIM_DOWN, SIM_UP, SIM_PAUSED };
enum sim_state sim_state(const struct sim *sim, uint32_t process);
/* Cuts or heals one direction of the link between two processes. A cut drops all messages silently
 * and leaves the connection open. */
enum sim_cut { SIM_HEAL, SIM_CUT };
void sim_cut(struct sim *sim, uint32_t from_process, uint32_t to_process, enum sim_cut cut);
/* Severs the link between two processes until sim_rejoin_all, as a partition or a power failure
 * does. No message and no notice of a death passes. The connection stays half-open, until each end
 * closes it on its own after about a second (N5). */
void sim_sever(struct sim *sim, uint32_t a, uint32_t b);
/* Gives each severed link a new connection, which replaces a half-open one. */
void sim_rejoin_all(struct sim *sim);
/* Puts a process into a zone. Every message between two zones takes `delay_us` longer. */
void sim_set_zone(struct sim *sim, uint32_t process, uint8_t zone, uint32_t delay_us);
/* Returns whether the message's sender and receiver are in different zones. */
bool sim_crosses_zones(const struct sim *sim, const struct message *message);
/* Until `until_us`, delays the messages from which shards other than `except_shard` would learn the
 * outcomes of their prepared transactions. */
void sim_delay_outcomes(struct sim *sim, uint16_t except_shard, uint64_t until_us);
/* Returns whether both nodes are running and messages from `from_node` reach `to_node`. */
bool sim_can_reach(const struct sim *sim, uint16_t from_node, uint16_t to_node);
/* Breaks the connection between two processes. It reopens if neither of them is down. */
void sim_break_link(struct sim *sim, uint32_t a, uint32_t b);
/* Breaks all connections of a process. They reopen after a few milliseconds. */
void sim_break_connections(struct sim *sim, uint32_t process);
/* Injects a fault into the disks of a process. A disk can become full once or be kept full, get
 * free space again, stall and resume, have one bit flipped, or be replaced by an empty disk. */
enum sim_disk_fault {
    SIM_DISK_FILLS,
    SIM_DISK_STAYS_FULL,
    SIM_DISK_HAS_ROOM,
    SIM_DISK_STALLS,
    SIM_DISK_RESUMES,
    SIM_DISK_CORRUPTS,
    SIM_DISK_IS_NEW,
};
void sim_inject_disk_fault(struct sim *sim, uint32_t process, enum sim_disk_fault fault);
/* Returns the disk of the first node of a process. */
struct sim_disk *sim_disk_of(const struct sim *sim, uint32_t process);
struct sim_config_store *sim_config_store_of(const struct sim *sim);
/* Stops all random faults and heals all cuts. The latencies stay as they are. */
void sim_stop_faults(struct sim *sim);

/* Processes the next event. If no event is due by `until_us`, advances the clock to that time and
 * returns false. */
bool sim_step(struct sim *sim, uint64_t until_us);
/* Processes all events of the next `us` microseconds. */
void sim_run_for(struct sim *sim, uint64_t us);
uint64_t sim_now(const struct sim *sim);
struct random *sim_random(struct sim *sim);
uint64_t sim_trace_hash(const struct sim *sim);
const struct sim_counts *sim_counts(const struct sim *sim);
/* Returns the state machine of a node so that a checker can inspect it, or NULL if the node is
 * down. */
void *sim_machine_of(const struct sim *sim, uint16_t node_number);
/* Calls `act` for a running node outside of any event, and carries out its effects. It must set a
 * deadline, which replaces the node's present one. */
void sim_act(struct sim *sim, uint16_t node_number,
             void (*act)(void *machine, uint64_t now_us, struct effects *out));
/* Registers the observer, which is called after a node has started and after each of its steps. */
void sim_observe(struct sim *sim, sim_observer *observer, void *context);
/* Makes the simulation print every event to stderr. */
void sim_print_events(struct sim *sim);

/* ---- Interface for the simulated disk and configuration store ---- */

enum sim_event_kind { SIM_MESSAGE, SIM_DISK, SIM_STORE, SIM_DEADLINE, SIM_PEER, SIM_LOOP };
struct sim_event {
    uint64_t at_us, number; /* Events are ordered by time, then by sequence number. */
    enum sim_event_kind kind;
    uint16_t node;
    /* The node's count of starts and stops when the event was queued. The event is dropped if the
     * node has stopped since then (SIM-2). */
    uint32_t generation;
    void *payload; /* Allocated with malloc, and freed after delivery. */
    size_t payload_size;
};
/* Queues an event and takes ownership of its payload. */
void sim_push(struct sim *sim, struct sim_event event);
struct sim_counts *sim_counts_mutable(struct sim *sim);
const struct sim_faults *sim_faults(const struct sim *sim);
/* Returns true with a probability of `per_ten_thousand` / 10,000. */
bool sim_with_probability(struct sim *sim, uint32_t per_ten_thousand);

#endif
