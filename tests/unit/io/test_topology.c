/* test_topology.c: tests for the discovery of this machine's topology, and for synthetic
 * topologies. */
#include <criterion/criterion.h>
#include <sched.h>
#include <stdio.h>

#include "base/limits.h"
#include "io/topology.h"

Test(topology, there_is_a_processor_and_memory) {
    struct topology topology;
    topology_read(&topology);
    cr_assert_geq(topology.core_count, 1);
    cr_assert_geq(topology.processor_count, topology.core_count);
    cr_assert_geq(topology.quota_milli, 1);
    cr_assert_geq(topology.memory_bytes, 16 * MIB);
    cr_assert_eq(topology.memory_bytes, topology_memory_bytes());
}

static int first_processor(void) {
    cpu_set_t allowed;
    int first = 0;
    cr_assert_eq(sched_getaffinity(0, sizeof allowed, &allowed), 0);
    while (!CPU_ISSET(first, &allowed)) first++;
    return first;
}

Test(topology, processors_outside_the_affinity_mask_are_left_out) {
    struct topology topology;
    char list[16];
    int first = first_processor();
    snprintf(list, sizeof list, "%d", first);
    cr_assert_eq(processors_bind(list), STATUS_OK);
    topology_read(&topology);
    cr_assert_eq(topology.core_count, 1);
    cr_assert_eq(topology.processor_count, 1);
    cr_assert_eq(topology.cores[0].processors[0], first);
}

Test(topology, pinning_respects_the_affinity_mask) {
    char own[16], other[16];
    int first = first_processor();
    snprintf(other, sizeof other, "%d", first + 1);
    cr_assert_eq(processors_bind("1023"), STATUS_DENIED);
    cr_assert_eq(processors_bind(""), STATUS_INVALID);
    cr_assert_eq(processors_bind("1,"), STATUS_INVALID);
    cr_assert_eq(processors_bind("-1"), STATUS_INVALID);
    cr_assert_eq(processors_bind("99999"), STATUS_INVALID);
    snprintf(own, sizeof own, "%d", first);
    cr_assert_eq(processors_bind(own), STATUS_OK);
    cr_assert_eq(processors_bind(other), STATUS_DENIED);
    cr_assert_eq(first_processor(), first);
}

Test(topology, a_synthetic_topology_matches_its_description) {
    struct topology topology;
    char list[CORE_LIST_BYTES_MAX];
    cr_assert_eq(topology_parse("numa:2(memory=4GiB) l3:2 core:3 pu:2", &topology), STATUS_OK);
    cr_assert_eq(topology.core_count, 12);
    cr_assert_eq(topology.processor_count, 24);
    cr_assert_eq(topology.quota_milli, UINT32_MAX);
    cr_assert_eq(topology.memory_bytes, 8 * GIB);
    for (uint32_t i = 0; i < topology.core_count; i++) {
        cr_expect_eq(topology.cores[i].cache_group, i / 3);
        cr_expect_eq(topology.cores[i].memory_node, i / 6);
    }
    core_list(&topology.cores[11], list);
    cr_assert_str_eq(list, "22,23");
}

Test(topology, without_core_information_each_processor_is_a_core) {
    struct topology topology;
    cr_assert_eq(topology_parse("pu:3", &topology), STATUS_OK);
    cr_assert_eq(topology.core_count, 3);
    cr_assert_eq(topology_parse("no machine", &topology), STATUS_INVALID);
}

Test(topology, more_cores_than_there_is_room_for_are_left_out) {
    struct topology topology;
    cr_assert_eq(topology_parse("l3:200 core:10 pu:1", &topology), STATUS_OK);
    cr_assert_eq(topology.core_count, TOPOLOGY_CORES_MAX);
    cr_assert_eq(topology.processor_count, TOPOLOGY_CORES_MAX);
}
