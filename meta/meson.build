meta_sources = files(
    'admin.c',
    'alter.c',
    'alter_step.c',
    'child_index.c',
    'claim.c',
    'constraint.c',
    'controller.c',
    'ddl.c',
    'ddl_list.c',
    'decision.c',
    'dictionary.c',
    'dictionary_push.c',
    'dictionary_store.c',
    'election.c',
    'exchange.c',
    'hosts.c',
    'job.c',
    'job_alter.c',
    'job_begin.c',
    'job_select.c',
    'log_floor.c',
    'membership.c',
    'decision_log.c',
    'owner.c',
    'placement.c',
    'placement_store.c',
    'reachability.c',
    'rebuild.c',
    'rebuild_online.c',
    'recover.c',
    'recover_plan.c',
    'registration.c',
    'foreign_key.c',
    'schema_run.c',
    'state.c',
    'stored.c',
    'verdict.c',
    'wait_list.c',
)

meta_below = [wire_dep, row_dep, base_dep]
meta_dep = declare_dependency(dependencies: meta_below)
if meta_sources.length() > 0
    meta_lib = static_library('tessera_meta', meta_sources, dependencies: meta_below)
    meta_dep = declare_dependency(link_with: meta_lib, dependencies: meta_below)
endif
