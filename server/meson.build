server_sources = files(
    'machine_cluster.c',
    'machine_meta.c',
    'machine_store.c',
    'machines.c',
    'driver/discard.c',
    'driver/disk_files.c',
    'driver/driver.c',
    'driver/etcd_gateway.c',
    'driver/etcd_members.c',
    'driver/etcd_store.c',
    'driver/link_health.c',
    'driver/link_log.c',
    'driver/link_stream.c',
    'driver/liveness_monitor.c',
    'driver/peer_auth.c',
    'driver/peer_keys.c',
    'driver/peers.c',
    'driver/redo_directory.c',
    'driver/config_store_jobs.c',
    'front/admission.c',
    'front/client_tls.c',
    'front/command.c',
    'front/connection.c',
    'front/credential.c',
    'front/shared_listener.c',
    'front/events.c',
    'front/front.c',
    'front/readiness.c',
    'front/result.c',
    'front/side.c',
    'front/spill.c',
    'front/task.c',
    'front/zone.c',
    'process/daemon.c',
    'process/layout.c',
    'process/deployment.c',
    'process/etcd_options.c',
    'process/process.c',
    'process/secret.c',
    'process/setting.c',
    'process/suggestion.c',
    'tool/admin_request.c',
    'tool/status_request.c',
    'tool/supervisor.c',
    'tool/daemon_link.c',
    'tool/demo.c',
    'tool/demo_client.c',
    'tool/demo_ledger.c',
    'tool/disk_note.c',
    'tool/etcd_admission.c',
    'tool/etcd_files.c',
    'tool/etcd_log.c',
    'tool/etcd_member.c',
    'tool/etcd_note.c',
    'tool/foreground.c',
    'tool/host.c',
    'tool/invite.c',
    'tool/join.c',
    'tool/join_client.c',
    'tool/logs.c',
    'tool/members.c',
    'tool/node.c',
    'tool/rolling.c',
    'tool/root_password.c',
    'tool/sql.c',
    'tool/plan_machine.c',
    'tool/recover.c',
    'tool/start.c',
    'tool/start_nodes.c',
    'tool/status.c',
    'tool/status_hosts.c',
    'tool/status_print.c',
    'tool/status_survey.c',
    'tool/status_verdict.c',
    'tool/up.c',
    'tool/up_clients.c',
)

server_below = [
    io_dep, protocol_dep, sql_dep, cluster_dep, meta_dep, storage_dep, wire_dep, row_dep, base_dep,
]
# The library is compiled with the headers of all modules, but each program links only those that it uses.
server_compiled_with = []
foreach below : server_below
    server_compiled_with += below.partial_dependency(compile_args: true, includes: true)
endforeach
server_lib = static_library('tessera_server', server_sources, sql_headers,
    c_args: frame_args, dependencies: server_compiled_with)
server_dep = declare_dependency(link_with: server_lib, dependencies: server_below)

# Each program has its main() in a file outside the library, and lists the modules that it links.
server_programs = {
    'tessera-stored': ['stored.c', [io_dep, storage_dep, wire_dep, row_dep, base_dep]],
    'tessera-metad': ['metad.c', [io_dep, meta_dep, wire_dep, row_dep, base_dep]],
    'tessera': ['tessera.c', [io_dep, wire_dep, row_dep, base_dep]],
    'tessera-sqld': ['sqld.c', server_below],
}
server_executables = []
foreach program, parts : server_programs
    server_executables += executable(program, parts[0], link_with: server_lib, dependencies: parts[1],
        install: true)
endforeach
