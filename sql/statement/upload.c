/* upload.c: reads the packets of a client's file as one stream of bytes. */
#include "sql/statement/upload.h"

struct client_upload upload_of(struct session *session) {
    return (struct client_upload){.session = session, .packet = buffer_of(session->frame->arena)};
}

enum status upload_fill(struct client_upload *upload) {
    struct result_sink *sink = upload->session->frame->sink;
    if (upload->piece.size > 0) return STATUS_OK;
    if (upload->state == UPLOAD_ENDED) return STATUS_END;
    if (upload->state == UPLOAD_UNREQUESTED) {
        if (sink->infile_open(sink, SLICE_LITERAL("rows")) != STATUS_OK)
            return diagnostics_error(upload->session->frame->diagnostics,
                                     ER_CLIENT_LOCAL_FILES_DISABLED);
        upload->state = UPLOAD_OPEN;
    }
    struct slice packet;
    enum status status = sink->infile_read(sink, &packet);
    if (status != STATUS_OK) return status;
    upload->packet.size = 0;
    buffer_append(&upload->packet, packet);
    upload->piece = buffer_slice(&upload->packet);
    if (packet.size > 0) return STATUS_OK;
    upload->state = UPLOAD_ENDED;
    return STATUS_END;
}

struct slice upload_take_some(struct client_upload *upload, size_t size) {
    const struct slice some = slice_part(upload->piece, 0, size);
    upload->piece = slice_part(upload->piece, some.size, upload->piece.size);
    return some;
}

enum status upload_take(struct client_upload *upload, size_t size, struct slice *bytes_out) {
    struct frame *frame = upload->session->frame;
    if (size > ARENA_CHUNK_BYTES && !arena_has_room(frame->arena, size))
        return diagnostics_over_budget(frame->diagnostics);
    uint8_t *bytes = arena_alloc(frame->arena, size);
    for (size_t done = 0; done < size;) {
        enum status status = upload_fill(upload);
        if (status != STATUS_OK) return status == STATUS_END ? STATUS_CORRUPT : status;
        const struct slice some = upload_take_some(upload, size - done);
        memcpy(bytes + done, some.data, some.size);
        done += some.size;
    }
    *bytes_out = slice_of(bytes, size);
    return STATUS_OK;
}

void upload_drain(struct client_upload *upload) {
    struct waiter *waiter = upload->session->waiter;
    if (upload->state != UPLOAD_OPEN) return;
    if (waiter->cancel == CANCEL_QUERY || waiter->cancel == CANCEL_TIMEOUT)
        waiter_clear_cancel(waiter);
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        upload->piece = SLICE_EMPTY;
        status = upload_fill(upload);
    }
    if (status != STATUS_END) upload->session->must_close = 1;
}
