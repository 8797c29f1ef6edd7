/* evidence_set: turns the bytes from the wire into claims that are bound to this visit. */
#include "common/factors/evidence_set.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/factors/evidence.h"
#include <stdio.h>

#define PER_FORMAT_MAX 2 /* a TPM may quote with its enrolled key and with its certified key */

static void refuse(struct appraise_evidence *e, int code, const char *why)
{
    e->code = code;
    (void)snprintf(e->why, sizeof(e->why), "%.255s", why);
}

static struct appraise_evidence *add(struct evidence_set *p, const struct evidence_format *f)
{
    p->at[p->count] = (struct appraise_evidence){.format = f};
    return &p->at[p->count++];
}

static void verify_piece(struct evidence_set *p, const struct evidence_format *f, const struct piece *piece)
{
    struct appraise_evidence *e = add(p, f);
    struct anchors anchors = {.key_count = 0};
    struct err err = {.text = "more keys than a stage can have"};
    struct verification q = {.piece = piece,
                             .now_ms = p->now_ms,
                             .skew_ms = CLOCK_SKEW_MS,
                             .collateral = p->collateral,
                             .anchors = &anchors,
                             .err = &err};

    int rc = evidence_anchors(p->tree, f, &anchors);
    if (rc == 0)
        rc = evidence_verify(f, &q);
    e->claims = q.claims;

    /* Without the binding, evidence that was recorded in another visit could be replayed. */
    if (rc == 0 && !mutant("BIND"))
        rc = evidence_check_bind(f, &e->claims, p->bind);

    if (rc == ERR_BIND)
        refuse(e, rc, "generated for another session, node, connection or challenge");
    else if (rc != 0) /* the workload gets the same code for every other failure */
        refuse(e, ERR_EVIDENCE, err.text);
    else if (p->on_verified != NULL)
        p->on_verified(p->arg, e, piece);
}

/* Limits the work that a workload can cause. A machine may have many accessories, so only their failures count. */
static bool is_below_limit(const struct evidence_set *p, const struct evidence_format *f)
{
    size_t counted = 0;
    for (size_t i = 0; i < p->count; i++)
        counted += p->at[i].format == f && (f->subject != OF_ACCESSORY || p->at[i].code != 0);
    return counted < PER_FORMAT_MAX && p->count < EVIDENCE_SET_MAX;
}

static void verify_data(struct evidence_set *p, const struct evidence_format *f, struct bytes data)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    struct piece piece = {.count = 0};
    struct err err = {.code = 0};
    if (data.len > EVIDENCE_MAX) {
        refuse(add(p, f), ERR_EVIDENCE, "too long");
    } else if (message_unpack(MESSAGE_PIECES, data, &m, &err) == 0) {
        for (size_t i = 0; i < m->pieces.pieces.count && is_below_limit(p, f); i++) {
            if (piece_view(&m->pieces.pieces.at[i], &piece, &err) == 0 && bytes_is(piece.format, f->name))
                verify_piece(p, f, &piece);
            else
                refuse(add(p, f), ERR_EVIDENCE, "a piece has another format or a duplicate part");
        }
    } else if (f->bare_part != NULL) {
        piece_add(&piece, f->bare_part, data);
        verify_piece(p, f, &piece);
    } else {
        refuse(add(p, f), ERR_EVIDENCE, err.text);
    }
}

static bool has_tee(const struct evidence_set *p)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->at[i].format->subject == OF_TEE && p->at[i].code == 0)
            return true;
    return false;
}

static void verify_some(struct evidence_set *p, const struct msg_evidence *all, size_t count, bool accessories)
{
    for (size_t i = 0; i < count && p->count < EVIDENCE_SET_MAX; i++) {
        const struct evidence_format *f = evidence_find(all[i].format);
        if (f == NULL || (f->subject == OF_ACCESSORY) != accessories || !evidence_is_asked(p->tree, f))
            continue;
        if (accessories && !has_tee(p))
            refuse(add(p, f), ERR_EVIDENCE, "not verified, because no valid TEE evidence came with it");
        else
            verify_data(p, f, all[i].data);
    }
}

void evidence_set_verify(struct evidence_set *p, const struct msg_evidence *all, size_t count)
{
    verify_some(p, all, count, false);
    verify_some(p, all, count, true);
}

void evidence_set_done(struct evidence_set *p)
{
    while (p->count > 0)
        claims_done(&p->at[--p->count].claims);
}
