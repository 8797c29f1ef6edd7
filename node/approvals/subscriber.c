/* subscriber: authenticates subscribers, and checks the notes that approvers post. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "node/approvals/approval_internal.h"
#include <stdlib.h>
#include <string.h>

/* ---- authenticating approvers */

/* Searches all current policies. If key is NULL, any approver matches. */
static bool has_approver(const struct shelf *s, const uint8_t *key)
{
    const struct document *status = shelf_status(s);
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *p = e->type == DOCUMENT_POLICY ? shelf_policy_in_force(s, bytes_str(e->name)) : NULL;
        if (p == NULL)
            continue;
        bool matches = key != NULL ? approval_find_approver(p, key) != NULL : p->policy.approver_set_count > 0;
        if (matches)
            return true;
    }
    return false;
}

bool subscriber_approvers_exist(const struct shelf *s)
{
    return has_approver(s, NULL);
}

static int check_watcher(const struct approval_state *b, const uint8_t *key, uint64_t expires_ms)
{
    uint64_t now_ms = 0;
    TRY(node_now(b->node, &now_ms, NULL));

    if (!has_approver(b->node->shelf, key) && !subscriber_is_auditor(b->node->shelf, key))
        return ERR_APPROVALS;
    if (status_revokes(approval_state_status(b), REVOKED_APPROVER, BYTES(key, ED25519_PUBLIC_LEN)))
        return ERR_REVOKED;
    if (expires_ms <= now_ms || expires_ms - now_ms > APPROVAL_PASS_MAX_MS + CLOCK_SKEW_MS)
        return ERR_EXPIRED;
    return 0;
}

/* The pass names the key of this connection's certificate, so a copied pass is useless to anybody else. */
static int check_pass(const struct approval_state *b, const uint8_t tls_key_hash[HASH_LEN],
                      const struct msg_watch *watch)
{
    if (watch->key.len != ED25519_PUBLIC_LEN)
        return ERR_FORMAT;

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, APPROVAL_MAX);
    approval_pass(b->node->config->network, tls_key_hash, watch->expires_ms, &text);
    if (!buf_ok(&text))
        return ERR_NOMEM;

    const int rc = signature_verify(SIGNATURE_ANY_FORM, watch->key.p, buf_view(&text), watch->signature, NULL);
    if (rc != 0 && !mutant("APPROVER_PASS"))
        return rc;
    return check_watcher(b, watch->key.p, watch->expires_ms);
}

/* ---- subscribing and leaving */

static void add_subscriber(struct approval_state *b, struct subscriber *l, const struct subscriber_io *io, void *arg)
{
    *l = (struct subscriber){.state = b, .io = io, .arg = arg, .next = b->subscribers};
    b->subscribers = l;
}

void subscriber_leave(struct subscriber *l)
{
    struct approval_state *b = l->state;
    if (b == NULL)
        return;

    bool was_waiting = l->request != NULL;
    subscriber_remove(l);
    if (was_waiting)
        subscriber_notify_approvers(b);
}

bool subscriber_end_request(struct subscriber *l, const struct err *why)
{
    uint64_t now_ms = 0;
    if (l->request == NULL || node_now(l->state->node, &now_ms, NULL) != 0)
        return false;

    request_end_obsolete(l->state, l->request, why, now_ms);
    return true;
}

int subscriber_await(struct approval_state *b, struct subscriber *l, const struct subscriber_io *io, void *arg,
                     const uint8_t tls_key_hash[HASH_LEN], const struct msg_await *await)
{
    /* Only the workload that filed a request may wait for it, so that nobody else can announce it or displace its
     * waiter. */
    struct request *r = request_find(b, await->sid, await->stage);
    if (r == NULL || !bytes_equal(r->record->request.device_key, BYTES(tls_key_hash, HASH_LEN)))
        return ERR_NOT_FOUND;

    TRY(request_admit(b, r));
    subscriber_deny(r->waiter, ERR_CLOSED);
    add_subscriber(b, l, io, arg);
    l->request = r;
    r->waiter = l;

    subscriber_notify(l);
    subscriber_notify_approvers(b);
    return 0;
}

int subscriber_watch(struct approval_state *b, struct subscriber *l, const struct subscriber_io *io, void *arg,
                     const uint8_t tls_key_hash[HASH_LEN], const struct msg_watch *watch)
{
    TRY(check_pass(b, tls_key_hash, watch));

    add_subscriber(b, l, io, arg);
    memcpy(l->key, watch->key.p, ED25519_PUBLIC_LEN);
    l->expires_ms = watch->expires_ms;
    subscriber_notify(l);
    return 0;
}

bool subscriber_is_active(const struct subscriber *l)
{
    return l->state != NULL;
}

bool subscriber_is_approver(const struct subscriber *l)
{
    return l->state != NULL && l->request == NULL;
}

bool subscriber_may_post(const struct subscriber *l)
{
    return subscriber_is_approver(l) && l->post == NULL;
}

void subscriber_tick_all(struct approval_state *b)
{
    const struct document *status = approval_state_status(b);
    bool is_new = status != NULL && status->version != b->status_version;
    b->status_version = status != NULL ? status->version : 0;

    for (struct subscriber *l = b->subscribers, *next = NULL; l != NULL; l = next) {
        l->quiet_ticks++;
        bool is_due = l->quiet_ticks >= SUBSCRIBER_QUIET_TICKS || is_new;
        int rc = 0;
        if (is_due && l->request == NULL)
            rc = check_watcher(b, l->key, l->expires_ms);

        next = l->next;
        l->sent = 0;
        if (rc != 0)
            subscriber_deny(l, rc);
        else if (is_due || l->needs_update)
            subscriber_notify(l);
    }
}

/* ---- Post */

static void on_posted(void *arg, const struct err *err)
{
    struct subscriber *l = arg;
    struct message m = {.type = MESSAGE_POSTED};
    if (err != NULL)
        m.posted = (struct msg_posted){err_wire(err->code), bytes_str(err->text)};
    l->post = NULL;
    l->io->send(l->arg, &m);
}

/* Checks only whether the note may be stored. Each visit checks whether it counts. */
static int check_note(const struct subscriber *l, const struct approval *a, uint64_t now_ms, struct err *err)
{
    bool is_answer = a->kind == APPROVAL_YES || a->kind == APPROVAL_NO;
    uint64_t most_ms = (is_answer ? APPROVALS_WITHIN_MAX_S : STANDING_LIFETIME_MAX_S) * UINT64_C(1000);

    /* An auditor may watch too, so this is what keeps that key from answering. */
    const bool may_answer = subscriber_approves_policy(l, a->policy) || mutant("AUDITOR_ANSWERS");
    if (!str_equal(a->network, l->state->node->config->network) || !may_answer)
        return err_set(err, ERR_APPROVALS, "this key is not an approver under policy %s", a->policy);
    if (a->expires_ms <= now_ms || a->expires_ms - now_ms > most_ms + CLOCK_SKEW_MS ||
        a->issued_ms > now_ms + CLOCK_SKEW_MS)
        return err_set(err, ERR_EXPIRED,
                       "the note is not valid at the node's current time; check the clock of your host");
    return 0;
}

/* The note counts immediately, and is acknowledged once it is on disk. */
static int post(struct subscriber *l, struct bytes note, struct err *err)
{
    static const char *const actions[] = {[APPROVAL_YES] = "approves request",
                                          [APPROVAL_NO] = "refuses request",
                                          [APPROVAL_STANDING] = "signs standing approval",
                                          [APPROVAL_WITHDRAWAL] = "withdraws standing approval"};
    struct approval_state *b = l->state;
    struct approval a;
    uint64_t now_ms = 0;

    TRY(check_watcher(b, l->key, l->expires_ms));
    TRY(node_now(b->node, &now_ms, err));
    TRY(approval_open(note, l->key, &a, err));
    if (note_has_sshsig(note) && document_forms(shelf_root(b->node->shelf)) == SIGNATURE_PLAIN_ONLY)
        return err_set(err, ERR_VERSION,
                       "this network accepts no hardware key yet; an administrator must add your marked line");
    TRY(check_note(l, &a, now_ms, err));

    const struct approval *added = NULL;
    TRY(approval_notes_add(b, &a, &added, err));
    int rc = approval_notes_save(b, &a, on_posted, l, &l->post);
    if (added == NULL)
        return rc;

    char id[APPROVAL_SHORT_ID_LEN + 1];
    approval_short_id(&a, id);
    const struct approver *by =
        approval_find_approver(shelf_policy_in_force(b->node->shelf, bytes_str(a.policy)), l->key);
    log_info("%s %s %s", by != NULL ? by->key.name : "somebody", actions[a.kind], id);
    request_apply_note(b, added, now_ms);
    return rc;
}

void subscriber_post(struct subscriber *l, struct bytes note)
{
    struct err err = {.code = 0};
    if (err_complete(&err, post(l, note, &err)) != 0)
        on_posted(l, &err);
}
