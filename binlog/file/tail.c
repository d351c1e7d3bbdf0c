/* tail.c: the write-behind buffer of the binlog and of its index. tail.h has the invariants. */
#include "binlog/file/tail.h"

/* Written pieces are freed while there are more than this. */
enum { PIECES_KEPT = 16 };

struct piece {
    struct list_link link;
    uint64_t number, offset;
    uint32_t size, written;
    uint8_t bytes[];
};

static struct piece *piece_of(struct list_link *link) {
    return link == NULL ? NULL : CONTAINER_OF(link, struct piece, link);
}

static void piece_give(struct tail *tail, struct piece *piece) {
    list_remove(&piece->link);
    tail->piece_count--;
    tail->source->give(tail->source, piece, sizeof *piece + tail->piece_bytes);
}

void tail_open(struct tail *tail, struct chunk_source *source, enum disk_file_kind kind,
               uint32_t piece_bytes) {
    *tail = (struct tail){.source = source, .kind = kind, .piece_bytes = piece_bytes};
    list_open(&tail->pieces);
}

void tail_close(struct tail *tail) {
    LIST_EACH(link, &tail->pieces) piece_give(tail, piece_of(link));
}

void tail_seek(struct tail *tail, uint64_t number, uint64_t offset) {
    CHECK(number > tail->number);
    tail->number = number;
    tail->offset = offset;
}

static struct piece *piece_with_room(struct tail *tail) {
    struct piece *piece = piece_of(list_last(&tail->pieces));
    if (piece != NULL && piece->number == tail->number && piece->size < tail->piece_bytes)
        return piece;
    piece = tail->source->take(tail->source, sizeof *piece + tail->piece_bytes);
    *piece = (struct piece){.number = tail->number, .offset = tail->offset};
    list_push_last(&tail->pieces, &piece->link);
    tail->piece_count++;
    return piece;
}

void tail_append(struct tail *tail, struct slice bytes) {
    while (bytes.size > 0) {
        struct piece *piece = piece_with_room(tail);
        uint32_t size = (uint32_t)MIN(bytes.size, (size_t)(tail->piece_bytes - piece->size));
        memcpy(piece->bytes + piece->size, bytes.data, size);
        piece->size += size;
        tail->offset += size;
        tail->appended += size;
        bytes = slice_part(bytes, size, bytes.size);
    }
}

struct slice tail_find(const struct tail *tail, uint64_t number, uint64_t offset,
                       uint64_t *size_io) {
    LIST_EACH(link, &tail->pieces) {
        const struct piece *piece = piece_of(link);
        if (piece->number != number || offset >= piece->offset + piece->size) continue;
        if (offset >= piece->offset)
            return slice_part(slice_of(piece->bytes, piece->size), offset - piece->offset,
                              *size_io);
        *size_io = MIN(*size_io, piece->offset - offset);
        break;
    }
    return SLICE_EMPTY;
}

static struct piece *piece_first_unwritten(const struct tail *tail) {
    LIST_EACH(link, &tail->pieces) {
        if (piece_of(link)->written < piece_of(link)->size) return piece_of(link);
    }
    return NULL;
}

bool tail_next_write(struct tail *tail, struct disk_op *op_out) {
    if (tail->writing_bytes != 0 || tail->written == tail->appended) return false;
    struct piece *piece = piece_first_unwritten(tail);
    const struct piece *next = piece_of(list_next(&tail->pieces, &piece->link));
    if (next == NULL && tail_is_synced(tail)) return false;
    tail->writing_bytes = piece->size - piece->written;
    bool may_end_file = next == NULL || next->number != piece->number; /* TAIL-2 */
    bool ends_sync =
        !tail_is_synced(tail) && tail->written + tail->writing_bytes >= tail->sync_wanted;
    *op_out = (struct disk_op){
        .kind = may_end_file || ends_sync ? DISK_WRITE_SYNC : DISK_WRITE,
        .file = {tail->kind, piece->number},
        .offset = piece->offset + piece->written,
        .bytes = slice_of(piece->bytes + piece->written, tail->writing_bytes),
    };
    return true;
}

void tail_on_written(struct tail *tail, enum status status) {
    if (status == STATUS_OK) {
        piece_first_unwritten(tail)->written += tail->writing_bytes;
        tail->written += tail->writing_bytes;
    }
    tail->writing_bytes = 0;
    while (tail->piece_count > PIECES_KEPT) {
        struct piece *oldest = piece_of(list_first(&tail->pieces));
        if (oldest->written < oldest->size) return;
        piece_give(tail, oldest);
    }
}
