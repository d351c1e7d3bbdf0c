/* as sql/statement/charged.c: charged */
static void part_open(struct session *session, struct arena *own, struct arena *other) {
    arena_open(own, session_source(session), 0);
    arena_open(other, session->server->source, 0);
}
