/* sim/core/disk.h: a simulated disk. It keeps synced data, and loses or tears unsynced writes at
 * random when the power fails. */
#ifndef SIM_CORE_DISK_H
#define SIM_CORE_DISK_H

#include "sim/core/sim.h"
#include "wire/disk_task.h"

struct sim_disk;

struct sim_disk *sim_disk_open(struct sim *sim);
void sim_disk_close(struct sim_disk *disk);
/* Copies an operation of `node` and queues the event at which it will complete. */
void sim_disk_submit(struct sim_disk *disk, uint16_t node, uint32_t generation,
                     const struct disk_op *op);
/* Performs an operation that is due and fills in *done_out, whose bytes are valid until the next
 * call. Returns false if the operation is not complete yet, and has queued it again. */
bool sim_disk_perform(struct sim_disk *disk, const struct sim_event *event,
                      struct disk_done *done_out);
/* Lets a checker read the published files at once, without any effect on the run. */
struct task_disk *sim_disk_task_disk(struct sim_disk *disk);
/* Interrupts the running tasks, and removes the unpublished sorted files as the next start
 * would. */
void sim_disk_end_process(struct sim_disk *disk);
/* Simulates a power loss. Each unsynced write is kept, lost or torn. */
void sim_disk_crash(struct sim_disk *disk);
/* With SIM_FULL, another program takes all space that is free now. With SIM_KEPT_FULL, it also
 * takes all space that is freed later. */
enum sim_room { SIM_ROOM, SIM_FULL, SIM_KEPT_FULL };
void sim_disk_set_room(struct sim_disk *disk, enum sim_room room);
enum sim_room sim_disk_room(const struct sim_disk *disk);
void sim_disk_stall(struct sim_disk *disk);
void sim_disk_stall_flushes(struct sim_disk *disk);
/* Makes each sync of the log take this much longer. */
void sim_disk_delay_syncs(struct sim_disk *disk, uint32_t delay_us);
void sim_disk_resume(struct sim_disk *disk);
/* Removes all files, as if the disk had been replaced. */
void sim_disk_wipe(struct sim_disk *disk);
/* Replaces these files of `to` by copies of those that a reader of `from` would see. */
enum sim_files { SIM_ALL_FILES, SIM_LOG_FILES };
void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from, enum sim_files files);
/* Flips one bit in a random file, or truncates it if it is a sorted file. A flipped bit there
 * could stay hidden until other faults have made this disk the last copy. Returns false if there is
 * no file or the chosen one is empty. */
bool sim_disk_corrupt(struct sim_disk *disk);
/* Between these two calls, reads find one wrong bit in each sorted file that exists at the
 * first. */
void sim_disk_damage_sorted(struct sim_disk *disk);
/* Does that to a random file and returns its number, or returns 0. */
uint64_t sim_disk_damage_one(struct sim_disk *disk);
/* The number 0 stands for all files. */
void sim_disk_heal(struct sim_disk *disk, uint64_t number);

#endif
