protocol_sources = files(
    'command.c',
    'connection.c',
    'handshake.c',
    'http.c',
    'http_head.c',
    'login.c',
    'packet.c',
    'parameter.c',
    'replica_client.c',
    'reply.c',
    'reply_row.c',
    'resp.c',
    'rest.c',
    'rest_value.c',
    'scramble.c',
    'compression.c',
)

protocol_below = [row_dep, base_dep]
protocol_dep = declare_dependency(dependencies: protocol_below)
if protocol_sources.length() > 0
    protocol_lib = static_library('tessera_protocol', protocol_sources,
        c_args: frame_args, dependencies: protocol_below)
    protocol_dep = declare_dependency(link_with: protocol_lib, dependencies: protocol_below)
endif
