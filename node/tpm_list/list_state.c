/* list_state: restores what is trusted, offers the node's documents, and takes the policies that the status names. */
#include "node/tpm_list/list_state.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_parts.h"
#include "common/walk/tpm_list.h"
#include "node/tpm_list/texts.h"

#define RESET_ADVICE "run `enfilade node tpm-check reset` as root on that host"

/* Each type is verified by those before it. */
static const enum document_type order[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_STATUS};

struct building {
    const struct list_inputs *in;
    struct texts texts;
    struct shelf *shelf;
    uint64_t first_root; /* see shelf_judges.first_root */
    struct err refusal;  /* why the node's newest document of some type was refused */
};

static int collect(struct building *b, struct err *err)
{
    const struct list_inputs *in = b->in;
    struct bytes own = in->documents, floors = BYTES_NONE;
    if (in->has_list && tpm_list_documents(in->list, &own) != 0)
        return err_set(err, ERR_INTEGRITY, "the stored list is damaged: " RESET_ADVICE);
    if (!in->has_list && tpm_list_documents(in->floors, &floors) != 0)
        floors = BYTES_NONE;

    TRY(texts_add(&b->texts, own, ORIGIN_OWN, err));
    TRY(texts_add(&b->texts, floors, ORIGIN_FLOORS, err));
    TRY(texts_add(&b->texts, in->handed, ORIGIN_NODE, err));
    texts_sort(&b->texts);
    return 0;
}

/* ---- what was trusted before */

static void restore(struct building *b, struct bytes note)
{
    CLEANUP_POINTER(parts_unref) struct parts *parts = NULL;
    if (parts_from_text(note, "", &parts, NULL) == 0) {
        texts_complete(&b->texts, b->shelf, parts);
        shelf_preload_parts(b->shelf, parts);
    }

    /* A document whose signers have lost their role is refused, but its revocations are kept. */
    (void)!shelf_restore(b->shelf, note, "", &(enum shelf_outcome){0}, &(const struct document *){NULL}, NULL);
}

static bool is_trusted(const struct text *t)
{
    const bool is_root = t->claim.type == DOCUMENT_ROOT;
    if (t->origin == ORIGIN_FLOORS)
        return is_root ? mutant("TPM_LIST_OLD_ROOT") : !mutant("TPM_LIST_FLOORS");
    if (t->origin == ORIGIN_NODE)
        return is_root && mutant("TPM_LIST_FIRST_USE");
    if (is_root)
        return !mutant("TPM_LIST_FIRST_USE") && !mutant("TPM_LIST_OLD_ROOT");
    return !mutant("TPM_LIST_FORGETS");
}

static int restore_trusted(struct building *b, struct err *err)
{
    if (!b->in->has_list && b->in->first_root.len > 0 && !mutant("TPM_LIST_FIRST_USE"))
        restore(b, b->in->first_root);

    for (size_t i = 0; i < COUNT_OF(order); i++)
        for (const struct text *t = b->texts.at; t < b->texts.at + b->texts.count; t++)
            if (t->claim.type == order[i] && is_trusted(t))
                restore(b, t->bytes);

    const struct document *root = shelf_root(b->shelf);
    if (root == NULL)
        return err_set(err, ERR_DOCUMENTS, "the host's directory of documents has no root of %s", b->in->network);

    /* The directory's inventory may be much older than its root. */
    b->first_root = b->in->has_list ? root->version : 1;
    return 0;
}

/* ---- what is new */

/* A document is offered at the time of its issue, because an expired one may be a baseline, and one that is dated ahead
 * may be in force after a reset of the clocks. Only a status from the future is refused, since it would stay valid for
 * too long. shelf_fresh checks the result by the real time. */
static int offer(struct building *b, const struct text *t, struct err *err)
{
    CLEANUP(shelf_judges_done) struct shelf_judges judges;
    if (!shelf_judges(b->shelf, &t->claim, t->hash, &judges))
        return 0;
    judges.first_root = b->first_root;

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const char *source = document_type_name(t->claim.type);
    TRY(shelf_judges_open(&judges, t->bytes, source, &d, &(const struct document *){NULL}, err));
    texts_complete(&b->texts, b->shelf, d->parts);

    const uint64_t at_ms = d->type == DOCUMENT_STATUS ? min_u64(d->issued_ms, b->in->now_ms) : d->issued_ms;
    return shelf_offer_opened(b->shelf, d, &judges, NULL, source, at_ms, &(enum shelf_outcome){0},
                              &(const struct document *){NULL}, err);
}

/* Only the newest counts as refused, because the shelf may have no use for an old baseline. */
static void offer_type(struct building *b, enum document_type type)
{
    struct err why = {0};
    int rc = 0;
    for (const struct text *t = b->texts.at; t < b->texts.at + b->texts.count; t++)
        if (t->claim.type == type && t->origin == ORIGIN_NODE)
            rc = offer(b, t, &why);

    if (rc != 0 && rc != ERR_STALE && b->refusal.code == 0)
        (void)err_set(&b->refusal, rc, "%s", why.text);
}

/* Any copy with the hash that the status names will do, if the root's policy keys have signed it. */
static void offer_policies(struct building *b, const struct status *status)
{
    for (const struct text *t = b->texts.at; t < b->texts.at + b->texts.count; t++) {
        if (t->claim.type != DOCUMENT_POLICY)
            continue;

        const struct status_entry *e = status_find_entry(status, DOCUMENT_POLICY, bytes_str(t->claim.name));
        if (e != NULL && hash_equal(e->hash, t->hash) && shelf_policy_of_entry(b->shelf, e) == NULL)
            (void)!offer(b, t, &(struct err){0});
    }
}

static int check_fresh(const struct building *b, struct err *err)
{
    const struct document *status = shelf_status(b->shelf);
    const bool ignores_time = status != NULL && mutant("TPM_LIST_EXPIRED");
    const int rc = shelf_fresh(b->shelf, ignores_time ? status->issued_ms : b->in->now_ms, err);

    if (b->refusal.code == ERR_THRESHOLD && !b->in->has_list)
        return err_set(err, ERR_THRESHOLD,
                       "the node's documents do not follow from the host's directory of documents. If its status or "
                       "inventory is very old, replace them with the current ones, and " RESET_ADVICE ": %s",
                       b->refusal.text);

    if (b->refusal.code != 0 && err_exit(b->refusal.code) == EXIT_INTEGRITY && b->in->has_list)
        return err_set(err, b->refusal.code, "the node's documents contradict the list, so " RESET_ADVICE ": %s",
                       b->refusal.text);

    /* Otherwise the node would believe that a list of the older documents is current. */
    if (b->refusal.code != 0)
        return err_set(err, b->refusal.code, "%s", b->refusal.text);
    return rc;
}

static int build(struct building *b, struct err *err)
{
    TRY(collect(b, err));
    TRY(restore_trusted(b, err));
    for (size_t i = 0; i < COUNT_OF(order); i++)
        offer_type(b, order[i]);

    TRY(check_fresh(b, err));
    offer_policies(b, &shelf_status(b->shelf)->status);
    return 0;
}

int list_state_build(const struct list_inputs *in, struct shelf **ret, struct err *err)
{
    struct building b = {.in = in};
    const int made = shelf_new(SHELF_TPM_LIST, in->network, NULL, &b.shelf);
    if (made != 0)
        return err_plain(err, made);

    const int rc = build(&b, err);
    texts_done(&b.texts);
    if (rc == 0)
        *ret = b.shelf;
    else
        shelf_free(b.shelf);
    return rc;
}
