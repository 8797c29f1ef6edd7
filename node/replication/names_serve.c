/* names_serve: answers a peer that asks for the rows beside some entries. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "node/ledger/names_window.h"
#include "node/replication/inside.h"

static int read_rows(struct mesh_job *j, struct store_txn *t)
{
    const struct held_log log = {t, j->own ? OWN_LOG : bytes_str(j->name)};
    const struct msg_segment_get *g = &j->message->segment_get;
    struct msg_salt rows[NAMES_WINDOW];
    struct message answer = {.type = MESSAGE_NAMES, .names.salts.at = rows};
    size_t len = 0;

    for (uint64_t i = 0; i < NAMES_WINDOW; i++) {
        struct names_row r;
        const int rc = names_window_has(g->names.p, i) ? names_get(&log, g->from + i, &r) : ERR_NOT_FOUND;
        if (rc == ERR_NOT_FOUND)
            continue;
        TRY(rc);

        /* The author may have sent this copy late, and no second node has confirmed it yet. */
        struct msg_salt *row = &r.row.views;
        if (!r.is_settled && row->holders.len == 0 && !mutant("NAMES_UNSETTLED"))
            row->holders = log.author;

        len += entry_row_len(row);
        if (len > NAMES_BYTES_MAX)
            break;
        rows[answer.names.salts.count++] = *row;
    }

    CLEANUP(buf_done) struct buf packed;
    buf_init(&packed, RECORD_PEER_MAX);
    TRY(record_pack(&answer, &packed, &j->err));
    message_free(j->message);
    j->message = NULL;
    return record_unpack(buf_view(&packed), &j->message, &j->err); /* a copy that outlives the transaction */
}

static void read_run(struct mesh_job *j)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    j->err.code = store_begin(j->mesh->node->store, false, &t, &j->err);
    if (j->err.code == 0)
        j->err.code = read_rows(j, t);
}

static void on_read(struct mesh_job *j)
{
    if (j->mesh->stopping)
        return;
    if (j->err.code != 0)
        incoming_answer_error(j->mesh, j->request, ERR_BUSY);
    else
        incoming_answer(j->mesh, j->request, j->message);
}

/* Only an HSM node of the roster has a session. Its revocation is checked here, because a session outlasts that. */
void names_serve(struct mesh *m, struct incoming *in)
{
    const struct msg_segment_get *g = &in->message->segment_get;
    const bool is_own = bytes_is(g->author, m->node->config->name);
    const bool is_valid = name_ok(g->author) && g->names.len == NAMES_WINDOW / 8 && g->from < MERKLE_SIZE_MAX;
    const bool is_revoked = logs_is_revoked(m, in->peer) && !mutant("NAMES_REVOKED");
    if (!is_valid || is_revoked) {
        incoming_answer_error(m, in->request, is_valid ? ERR_REFUSED : ERR_FORMAT);
        return;
    }
    if (is_own && logs_are_names_local(m)) {
        incoming_answer(m, in->request, &(struct message){.type = MESSAGE_NAMES});
        return;
    }

    struct mesh_job *j = mesh_job_new(m, is_own ? MESH_ME : GOSSIP_NONE, read_run, on_read);
    if (j == NULL) {
        incoming_answer_error(m, in->request, ERR_BUSY);
        return;
    }

    WORDS_COPY_BYTES(j->name, g->author);
    j->request = in->request;
    j->message = in->message;
    in->message = NULL;
    mesh_job_submit(j, m->node->store_thread);
}
