/* change_signing: everything that can refuse comes before the key is used. */
#include "orchestrator/admin/commands/plan/change/change_signing.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/change/change_apply.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/change/change_addresses.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/terminal.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WAIT_MS 120000u
#define POLL_US 300000u
#define ADVICE_MS 20000u /* a signer service that works has finished by then */
#define QUIET_MS 3000u   /* between two lines of progress */

static int wait_ms_of(const struct change_signing *o, uint64_t *ret, struct err *err)
{
    *ret = o->wait == NULL ? WAIT_MS : 0;
    return o->wait == NULL || str_equal(o->wait, "0") ? 0 : cli_span(o->wait, "wait", ret, err);
}

int change_signing_check_options(const struct change_signing *o, struct err *err)
{
    uint64_t wait_ms = 0;
    return wait_ms_of(o, &wait_ms, err);
}

/* ---- checks */

static int refuse_conflict(const struct change_session *s, const struct pending_change *p, const struct note_key *key,
                           struct err *err)
{
    if (p->progress.state == CHANGE_APPLYING) {
        (void)!change_waiting_refuse(s->loader.remote, p, err);
        return err_wrap(err, ERR_USAGE, "nothing was signed");
    }
    return err_set(err, ERR_USAGE,
                   "%s has signed change %s, which conflicts with this one; let that finish first, or cancel it with "
                   "`enfilade change cancel %s`. It cannot finish if those who must still sign it have signed this one",
                   change_key_name(p->change->network, key), p->change->id, p->change->id);
}

/* `add` and `remove` may propose beside a change that waits for signatures; see check_shared_signers. */
int change_signing_check_conflicts(const struct change_session *s, const struct note_key *key, struct err *err)
{
    for (const struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++) {
        if (s->is_proposing && p->progress.state == CHANGE_WAITING)
            continue;
        if (change_signatures_has(&p->signatures, key->public) && change_session_is_blocked_by(s, p))
            return refuse_conflict(s, p, key, err);
    }
    return 0;
}

/* Returns a key that has signed both changes, or NULL. */
static const struct note_key *find_shared_signer(const struct change_signatures *a, const struct change_signatures *b)
{
    for (size_t i = 0; i < a->signer_count; i++)
        if (change_signatures_has(a, a->signers[i].key->public) && change_signatures_has(b, a->signers[i].key->public))
            return a->signers[i].key;
    return NULL;
}

/* If both of one person's proposals became complete, two documents would be valid with one version. The other one may
 * have got its last signature while the user was reading, so this asks the nodes again before the signature is sent. */
static int check_shared_signers(struct change_session *s, struct err *err)
{
    for (struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++) {
        const struct note_key *shared = find_shared_signer(&s->chosen->signatures, &p->signatures);
        if (shared == NULL || !change_session_is_blocked_by(s, p))
            continue;

        change_pending_refresh(s->loader.remote, p);
        if (p->progress.state != CHANGE_WAITING && change_session_is_blocked_by(s, p) && !mutant("SHARED_SIGNER"))
            return refuse_conflict(s, p, shared, err);
    }
    return 0;
}

/* The proposer chooses the change's date and the leaver those of the versions, so no date excuses an omission. */
int change_signing_check_kept(const struct change_session *s, struct err *err)
{
    if (s->words.leaver_set_aside[0] == '\0' || mutant("KEEPS_VERSIONS"))
        return 0;
    return err_set(
        err, ERR_INTEGRITY,
        "nothing was signed, because the proposal does not keep exactly what the leaver has signed, so "
        "secrets could close or return to older values. Stop further versions with `enfilade revoke --member "
        "%s`, run `enfilade change cancel %s`, and propose the change again. If you want to set aside what "
        "the description names, give --force",
        shell_word(s->words.leaver_set_aside).text, s->chosen->change->id);
}

/* Nodes would refuse such a document in the middle of the change, or it would stop the network at once. */
static int check_documents(const struct change *c, struct remote *r, struct err *err)
{
    const uint64_t now = clock_system_now_ms();
    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++) {
        const char *type = document_type_name(d->next->type);
        if (d->next->type == DOCUMENT_STATUS || (d->before != NULL && bytes_equal(d->before->text, d->next->text)))
            continue;

        if (d->next->issued_ms > now + CLOCK_SKEW_MS || d->next->expires_ms <= now)
            return err_set(err, ERR_EXPIRED,
                           "the next %s is not valid now; check this host's clock, or have the change planned again",
                           type);

        TRY(precheck_document(d->next, type, err));
        for (const struct change_document *earlier = c->documents; earlier <= d; earlier++)
            if (d->next->type == DOCUMENT_ROSTER && earlier->next->type == DOCUMENT_ROSTER)
                TRY(remote_rosters_check_log_keys(earlier == d ? r : NULL, earlier->before, d->next, err));
    }
    return 0;
}

/* The change's root has no mark for a hardware key whose line has lacked one. */
static int check_status_keys(const struct change *c, const struct ed25519_signer *key, struct err *err)
{
    const struct root *root = &c->phases[c->phase_count - 1].root->root;
    const char *advice = c->restore_since_ms != 0 ? CHANGE_RESTORE_SIGNER_ADVICE : CHANGE_SIGNER_ADVICE;
    const bool lacks_mark =
        hardware_key_kind(key) == HARDWARE_FIDO2 && root_hardware_kind(root, key->public) == HARDWARE_NONE;
    if (lacks_mark && role_keys_include(&root->role[ROLE_STATUS], key->public))
        return err_set(err, ERR_CONFIG, "your key is a FIDO2 key, which cannot sign the status. %s", advice);
    return change_hardware_check_signers(root, advice, err);
}

/* The key must not have signed yet. */
static bool is_last_signer(const struct change_signatures *s, const struct note_key *key)
{
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++)
        if (change_signatures_lacking(s, n) > (change_keys_include(n->keys, n->count, key->public) ? 1u : 0u))
            return false;
    return true;
}

static bool asks(const struct change_session *s, const struct change_signing *o)
{
    return !o->yes && !s->json && terminal_has_input();
}

/* Without a majority, no later change could correct the names. They may be created until the last person signs. A
 * script may create them even later, so it gets only the warning of change_addresses_try. */
static int check_names(const struct change_session *s, const struct change_signing *o, const struct note_key *key,
                       struct err *err)
{
    uint64_t wait_ms = 0;
    TRY(wait_ms_of(o, &wait_ms, err));
    if (s->loader.remote == NULL || change_addresses_look_up(s))
        return 0;
    if (wait_ms == 0 || !asks(s, o) || !is_last_signer(&s->chosen->signatures, key))
        return 0;

    return err_set(err, ERR_UNAVAILABLE,
                   "nothing was signed, because without the nodes whose names this machine cannot look up, the network "
                   "would have no majority. If the names are right, enter them into the name servers, and run this "
                   "command again. Otherwise follow the warning above");
}

static int confirm(const struct change_session *s, const struct change_signing *o, bool is_named,
                   const struct note_key *key, struct err *err)
{
    const struct change *c = s->chosen->change;
    char question[NOTE_NAME_MAX + 64];
    if (is_last_signer(&s->chosen->signatures, key))
        change_addresses_try(s, asks(s, o));

    if (!asks(s, o)) {
        if (o->yes || is_named)
            return 0;
        return err_set(err, ERR_USAGE, "nothing was signed; confirm with `enfilade change sign %s` or --yes", c->id);
    }

    (void)snprintf(question, sizeof(question), "Sign this change as %s? [y/N] ", change_key_name(c->network, key));
    if (!terminal_confirm(question))
        return err_set(err, ERR_REFUSED, "nothing was signed");
    return 0;
}

/* ---- new workloads */

struct enrolling {
    const struct change_session *session;
    const struct change_signing *options;
    const struct document *root; /* after the change */
    struct join_proof *proofs;   /* of the devices with a new TPM */
    size_t proof_count;
    size_t new_count;   /* of all devices with a new key or TPM */
    bool has_known_key; /* a device with a new TPM keeps its key, so it may have a certificate already */
    struct err *err;
};

static bool has_new_key(const struct device *before, const struct device *next)
{
    return next != NULL && (before == NULL || !hash_equal(before->key_hash, next->key_hash));
}

static bool has_new_tpm(const struct device *before, const struct device *next)
{
    if (next == NULL || bytes_is_zero(BYTES_OF(next->ak_hash)))
        return false;
    return before == NULL || !hash_equal(before->ak_hash, next->ak_hash) || !hash_equal(before->ek_hash, next->ek_hash);
}

static int count_device(void *arg, const struct device *before, const struct device *next)
{
    struct enrolling *e = arg;
    e->new_count += has_new_key(before, next) || has_new_tpm(before, next);
    return 0;
}

static int collect_device(void *arg, const struct device *before, const struct device *next)
{
    struct enrolling *e = arg;
    const bool is_admitted_anew = e->root->root.admits_enrolled_keys && has_new_key(before, next);
    if (!has_new_tpm(is_admitted_anew ? NULL : before, next) || e->options->skips_tpm_proof)
        return 0;
    if (e->session->loader.remote == NULL)
        return err_set(e->err, ERR_USAGE,
                       "the TPM of workload %s cannot be challenged without a connection; sign the change by its id, "
                       "or give --skip-tpm-proof",
                       next->id);

    e->has_known_key |= !has_new_key(before, next);
    e->proofs[e->proof_count++].device = *next;
    return 0;
}

/* An absent workload enters the inventory, but is of no use without the certificate that `device certify` issues after
 * a challenge. That leaves the proof to one holder, which a signer who checks the TPMs' vendors must ask for. If the
 * root admits enrolled keys, the row itself admits the workload, so no challenge could follow. */
static int check_absent(const struct enrolling *e)
{
    const struct join_proof *absent = NULL;
    size_t absent_count = 0;
    for (size_t i = 0; i < e->proof_count; i++) {
        if (e->proofs[i].is_proven)
            continue;
        if (absent == NULL)
            absent = &e->proofs[i];
        if (e->root->root.admits_enrolled_keys)
            (void)fprintf(stderr, "enfilade: %s\n", e->proofs[i].why.text);
        absent_count++;
    }

    if (absent != NULL && e->root->root.admits_enrolled_keys)
        return err_set(e->err, absent->why.code,
                       "nothing was signed (absent workloads: %zu). Try again, or have the change planned without them",
                       absent_count);

    const bool is_allowed_by_default =
        absent_count < e->new_count && e->options->devices.ek_roots.count == 0 && !e->has_known_key;
    if (absent == NULL || e->options->allows_absent || is_allowed_by_default)
        return 0;
    return err_set(e->err, absent->why.code,
                   "nothing was signed (absent workloads: %zu): %s. Try again, or sign with --allow-absent and certify "
                   "it later",
                   absent_count, absent->why.text);
}

static void warn_of_absent(const struct enrolling *e)
{
    for (size_t i = 0; i < e->proof_count; i++)
        if (!e->proofs[i].is_proven)
            (void)fprintf(stderr,
                          "enfilade: warning: %s. It gets no certificate from you now. When it is back and the change "
                          "is in force, run `enfilade device certify %s`\n",
                          e->proofs[i].why.text, e->proofs[i].device.id);
}

static int certify_device(void *arg, const struct device *before, const struct device *next)
{
    const struct enrolling *e = arg;
    struct remote *r = e->session->loader.remote;
    if (next == NULL || (e->root->root.admits_enrolled_keys && e->root->root.device_ca_count == 0))
        return 0;

    for (size_t i = 0; i < e->proof_count; i++)
        if (!e->proofs[i].is_proven && str_equal(e->proofs[i].device.id, next->id)) {
            if (has_new_key(before, next))
                join_device_mark_uncertified(r, next);
            return 0;
        }

    if (!has_new_key(before, next))
        return 0;
    if (r != NULL)
        return join_device_certify(r, e->root, e->session->config, next, &e->options->devices, e->err);
    (void)fprintf(stderr, "enfilade: without a connection, no certificate was issued for workload %s\n", next->id);
    return 0;
}

/* Visits the devices of each inventory that this key signs for the inventory role. */
static int each_device(struct enrolling *e, const uint8_t *key, change_devices_visit visit)
{
    const struct change *c = e->session->chosen->change;
    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++) {
        const struct role_keys *role = &phase->root->root.role[ROLE_INVENTORY];
        if (!role_keys_include(role, key))
            continue;

        for (size_t i = 0; i < phase->document_count; i++)
            if (phase->documents[i].next->type == DOCUMENT_INVENTORY)
                TRY(change_devices_each(&phase->documents[i], visit, e, e->err));
    }
    return 0;
}

/* Each warning about a new workload comes before the question, and nothing is issued until it is answered. */
static int prove_and_confirm(struct enrolling *e, bool is_named, const struct note_key *key)
{
    TRY(each_device(e, key->public, collect_device));
    TRY(join_device_prove(e->session->loader.remote, e->proofs, e->proof_count, &e->options->devices, e->err));
    TRY(check_absent(e));
    warn_of_absent(e);

    TRY(confirm(e->session, e->options, is_named, key, e->err));
    return each_device(e, key->public, certify_device);
}

static int enrol_devices(const struct change_session *s, const struct change_signing *o, bool is_named,
                         const struct note_key *key, struct err *err)
{
    const struct change *c = s->chosen->change;
    struct enrolling e = {.session = s, .options = o, .root = c->phases[c->phase_count - 1].root, .err = err};
    TRY(each_device(&e, key->public, count_device));
    e.proofs = alloc_zeroed(e.new_count + 1, sizeof(*e.proofs));

    int rc = prove_and_confirm(&e, is_named, key);
    free(e.proofs);
    return rc;
}

/* ---- signing */

int change_signing_sign(struct change_session *s, const struct change_signing *o, bool is_named,
                        struct bytes *ret_record, struct err *err)
{
    struct pending_change *p = s->chosen;
    const struct ed25519_signer *key = NULL;
    TRY(change_pending_check_state(p, err));
    TRY(change_session_key(s, &key, err));

    const struct change_signer *signer = change_signatures_find(&p->signatures, key->public);
    if (signer == NULL)
        return err_set(err, ERR_USAGE, "change %s does not need your key; give another with --key", p->change->id);

    const char *name = change_key_name(p->change->network, signer->key);
    *ret_record = buf_view(&signer->record);
    if (signer->record.len > 0 || p->progress.state == CHANGE_APPLYING || p->progress.state == CHANGE_APPLIED) {
        change_session_say(s, signer->record.len > 0 ? "%s has signed already." : "%s no longer needs to sign.", name);
        return 0;
    }

    TRY(change_signing_check_conflicts(s, signer->key, err));
    TRY(check_documents(p->change, s->loader.remote, err));
    TRY(check_status_keys(p->change, key, err));
    if (change_apply_check_returning_keys(p->change, s->loader.shelf, err) != 0)
        return err_wrap(err, ERR_CONFIG, "nothing was signed");
    TRY(change_rows_verify(p->change, s->loader.shelf, err));
    TRY(check_names(s, o, signer->key, err));
    TRY(enrol_devices(s, o, is_named, signer->key, err));

    /* The signer service would wait while such a node works, and remove it during its next outage. */
    if (change_repair_check_down(s->loader.remote, p->change, 0, p->change->phase_count, p != &s->own, err) != 0)
        return err_wrap(err, ERR_USAGE, "nothing was signed");

    TRY(change_signatures_sign(&p->signatures, key, err));
    TRY(check_shared_signers(s, err));
    s->has_changed = true;
    p->progress = change_progress_of(&p->signatures, s->loader.shelf);
    *ret_record = buf_view(&signer->record);
    change_session_say(s, "Signed as %s.", name);
    return 0;
}

/* ---- waiting */

void change_signing_say_missing(const struct change_session *s)
{
    CLEANUP(buf_done) struct buf missing = {.max = CHANGE_MAX};
    if (s->words.is_brief)
        change_signatures_write_missing_names(&s->chosen->signatures, &missing);
    else
        change_signatures_write_missing(&s->chosen->signatures, &missing);
    if (missing.len > 0)
        change_session_say(s, "Still to sign: %.*s.", PRINTF_BYTES(missing));
}

void change_signing_say_last_step(const struct change_session *s, const char *file)
{
    if (!change_apply_replaces_status_keys(s->chosen->change))
        change_session_say(s, "Then run `enfilade change send %s` on a connected machine.", shell_word(file).text);
    else /* a thief of the old status key could delete a change that is only sent */
        change_session_say(s, "Then run `enfilade change apply %s --key KEY` with a new status key.",
                           shell_word(file).text);
}

/* A signer extends its lease only between two polls, so the lease expires while it works on a large change. It stays
 * connected to the nodes meanwhile. */
static bool has_signer_service(const struct remote *r)
{
    size_t connected_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->view;
        if (m != NULL && m->view.signer.len > 0)
            return true;

        bool is_connected = false;
        for (size_t k = 0; m != NULL && k < m->view.signers.count; k++)
            is_connected |= m->view.signers.at[k].fault.len == 0;
        connected_count += is_connected;
    }
    return connected_count >= r->majority;
}

static bool waits_for_repair(const struct remote *r, const struct pending_change *p)
{
    return p->progress.state == CHANGE_APPLYING && p->progress.phases_done >= change_repair_phase(p->change) &&
           change_repair_is_allowed(r->shelf);
}

/* A status counts as soon as one node has it, but other documents may arrive later. In between, a change that has
 * published them looks outdated. */
static bool lacks_named_document(const struct shelf *live)
{
    const struct document *status = shelf_last_status(live);
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *named = &status->status.documents[i];
        const struct document *held = shelf_find(live, named->type, bytes_str(named->name));
        if (held != NULL ? held->version < named->version : named->type != DOCUMENT_POLICY)
            return true;
    }
    return false;
}

/* The nodes refuse a key as soon as the change has removed it, so its holder never sees that change applied. */
static bool has_removed_user(const struct remote *r, const struct change *c, const struct err *sync_error)
{
    const struct root *before = &c->base_root->root, *after = &c->phases[c->phase_count - 1].root->root;
    if (sync_error->code != ERR_REFUSED || r->key == NULL)
        return false;
    return team_has_left(after, r->key->signer.public) ||
           (role_keys_include(&before->role[ROLE_ROOT], r->key->signer.public) &&
            !role_keys_include(&after->role[ROLE_ROOT], r->key->signer.public));
}

/* New nodes start only now, and fail in several ways until they have. So the reason and the advice come last. */
static void explain_silent_nodes(const struct remote *r, bool is_last, struct err *why)
{
    const struct err sync_error = *why;
    struct description silent = {""};
    for (size_t i = 0; i < r->count; i++) {
        const struct roster_node *n = roster_find(shelf_roster(r->shelf), bytes_str(r->nodes[i]->name));
        if (n != NULL && r->nodes[i]->view == NULL)
            description_add(&silent, ", ", "%s (%s)", n->name, n->addresses[0]);
    }

    if (silent.text[0] == '\0')
        (void)err_set(why, ERR_BUSY, "it is published, and waits for the nodes to load it");
    else if (!is_last)
        (void)err_set(why, ERR_BUSY, "it is published, and waits for %.600s", silent.text);
    else
        (void)err_set(why, ERR_BUSY,
                      "it is published, and waits for %.200s. Run `enfilade node start` there, and check the "
                      "firewalls. If a name is wrong, let it lead to its host in every machine's /etc/hosts, or start "
                      "a new network over (manual: Start over). %.300s",
                      silent.text, sync_error.text);
}

/* Sets *ret_why to what it is still waiting for. A majority must answer, so the change is not on one node alone. */
static bool is_settled(struct remote *r, struct pending_change *p, uint64_t spent_ms, uint64_t wait_ms,
                       struct err *ret_why)
{
    int rc = remote_sync(r, ret_why);
    if (rc != 0 && has_removed_user(r, p->change, ret_why))
        return true;

    change_pending_refresh(r, p);
    const bool is_spreading = rc == 0 && p->progress.state == CHANGE_OUTDATED && lacks_named_document(r->shelf);
    if (rc == 0 && !is_spreading && (!change_pending_is_open(p) || waits_for_repair(r, p)))
        return true;

    const bool is_late = spent_ms >= min_u64(wait_ms, ADVICE_MS);
    const struct description advice = is_late ? change_waiting_advice(r, p) : (struct description){""};
    if (is_spreading)
        (void)err_set(ret_why, ERR_BUSY, "it is published, and waits for the nodes to load it");
    else if (p->progress.state == CHANGE_APPLIED)
        explain_silent_nodes(r, spent_ms >= wait_ms, ret_why);
    else if (p->result[0] != '\0' && change_pending_is_open(p))
        (void)err_set(ret_why, ERR_BUSY, "the signer service reports: %.700s", p->result);
    else if (rc == 0 && has_signer_service(r))
        (void)err_set(ret_why, ERR_BUSY, "the signer service has not finished yet%s%.620s",
                      advice.text[0] != '\0' ? ". " : "", advice.text);
    else if (rc == 0)
        (void)err_set(ret_why, ERR_BUSY,
                      "no signer service is active; start it, or have a holder of a status key run `enfilade change "
                      "apply`");
    return false;
}

static int wait_until_settled(struct remote *r, struct pending_change *p, uint64_t wait_ms, bool *ret_has_left,
                              struct err *err)
{
    const uint64_t start_ms = clock_system_monotonic_ms();
    uint64_t remind_ms = start_ms + QUIET_MS;
    struct err why = {0}, shown = {0};
    for (uint64_t spent_ms = 0; !is_settled(r, p, spent_ms, wait_ms, &why);) {
        const uint64_t now = clock_system_monotonic_ms();
        if (spent_ms >= wait_ms)
            return err_set(err, ERR_UNAVAILABLE, "change %s has all its signatures, but is not finished: %s",
                           p->change->id, why.text);

        if (now >= remind_ms && !str_equal(why.text, shown.text)) {
            (void)fprintf(stderr, "enfilade: %s\n", why.text);
            remind_ms = now + QUIET_MS;
            shown = why;
        }
        (void)usleep(POLL_US);
        why.code = 0;
        spent_ms = clock_system_monotonic_ms() - start_ms;
    }

    *ret_has_left = has_removed_user(r, p->change, &why);
    return 0;
}

/* Another change may have followed this one at once, and then only its base shows that this one was applied. */
static bool is_listed_as_applied(struct remote *r, const struct change *c)
{
    CLEANUP(change_pending_done) struct change_pending all = {.count = 0};
    if (change_pending_read_all(r, r->shelf, &all, &(struct err){0}) != 0)
        return false;

    const struct pending_change *listed = change_pending_find(&all, c->id);
    return listed != NULL && listed->progress.state == CHANGE_APPLIED;
}

int change_signing_await(struct change_session *s, const struct change_signing *o, struct err *err)
{
    struct pending_change *p = s->chosen;
    uint64_t wait_ms = 0;
    TRY(wait_ms_of(o, &wait_ms, err));

    change_pending_refresh(s->loader.remote, p);
    change_signing_say_missing(s);
    if (!change_signatures_are_complete(&p->signatures))
        return 0;

    change_session_say(s, "The change has all its signatures.%s",
                       wait_ms > 0 ? " Waiting for the signer service." : "");
    if (wait_ms == 0)
        return 0;

    bool has_left = false;
    TRY(wait_until_settled(s->loader.remote, p, wait_ms, &has_left, err));
    if (has_left) {
        change_session_say(s,
                           "The nodes no longer accept your key, which change %s removes. The others see its result "
                           "with `enfilade change list --all`.",
                           p->change->id);
        return 0;
    }

    if (waits_for_repair(s->loader.remote, p)) {
        change_session_say(s, "The new nodes are added. %s",
                           s->words.repairs_nothing
                               ? "No share can move to them, so the old ones leave without a repair."
                               : "Run `enfilade repair`; the change then removes the old ones.");
        return 0;
    }

    if (p->progress.state == CHANGE_OUTDATED && is_listed_as_applied(s->loader.remote, p->change))
        p->progress.state = CHANGE_APPLIED;
    if (change_pending_check_state(p, err) != 0) {
        err->code = ERR_STALE;
        return ERR_STALE;
    }
    change_session_say(s, "Change %s is applied.", p->change->id);
    return 0;
}
