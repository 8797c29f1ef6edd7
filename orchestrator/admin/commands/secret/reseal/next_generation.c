/* next_generation: copies the secret from the old payload to the new one through locked buffers of 64 KiB. */
#include "orchestrator/admin/commands/secret/reseal/next_generation.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/lifetime.h"
#include "common/documents/recovery.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/secret/reseal/next_policy.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/admin/remote/remote_payload.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/admin/versions/versions_rules.h"
#include "orchestrator/cli/transfer_progress.h"
#include "orchestrator/documents/secret_version.h"
#include "orchestrator/walk/payload_download.h"
#include <errno.h>
#include <limits.h>
#include <unistd.h>

struct making {
    struct enf *e;
    const struct next_generation_options *terms;
    struct next_generation *result;
    struct client_operation wanted;
    struct gather_result papers;
    struct chain_world world;
    struct put move; /* its plan has a policy only if the version moves there */
    char path[PATH_MAX], payload_path[PATH_MAX];
    struct payload_source old_payload;
    struct secret *key;
    FILE *payload;
    struct buf note;
};

static const struct document *root_of(const struct making *m)
{
    return shelf_root(depot_shelf(m->e->depot));
}

static const struct document *next_policy_of(const struct making *m)
{
    return m->move.plan.policy != NULL ? m->move.plan.policy : m->world.policy;
}

static int open_remote(const struct making *m, struct err *err)
{
    if (*m->terms->remote != NULL)
        return 0;

    struct invitation invitation;
    const struct remote_source source = {.invitation = &invitation, .opened_key = m->terms->owner, .is_quiet = true};
    TRY(invitation_from_shelf(depot_shelf(m->e->depot), &invitation, err));
    return remote_login_open(&source, m->terms->remote, err);
}

/* ---- planning */

static int read_present(const struct making *m, struct document **ret, struct err *err)
{
    struct document_trust trust = {root_of(m), next_policy_of(m)};
    CLEANUP(buf_done) struct buf note = {0};
    TRY(file_read(m->path, NOTE_MAX, &note, err));
    return document_open(buf_view(&note), trust, m->path, ret, err);
}

static int check_present(const struct making *m, const struct document *present, struct err *err)
{
    const struct envelope *old = &m->world.envelope->envelope, *there = &present->envelope;
    bool is_ours = present->type == DOCUMENT_ENVELOPE && memcmp(there->id, old->id, sizeof(old->id)) == 0 &&
                   memcmp(there->owner, old->owner, sizeof(old->owner)) == 0;
    bool is_old = is_ours && hash_equal(there->dek_commitment, old->dek_commitment);
    bool has_policy = is_ours && str_equal(there->policy_name, next_policy_of(m)->name);
    bool fits = has_policy && next_members_match(&m->result->members, present, m->world.roster) &&
                !envelope_is_exposed(there, &m->world.policy->policy) &&
                !recovery_is_due(there, &next_policy_of(m)->policy);
    bool is_next =
        old->secret_name[0] != '\0' ? there->generation > old->generation : there->generation == old->generation + 1;
    bool has_other_value = is_ours && there->origin != there->generation && there->origin != old->origin;

    if (fits && (is_old || (is_next && !has_other_value))) {
        m->result->outcome = NEXT_GENERATION_EXISTS;
        m->result->generation = there->generation;
    } else if (!is_old) {
        return err_set(err, ERR_EQUIVOCATION,
                       "%s does not follow version %llu with the current members: remove it if it was never "
                       "published, otherwise give it as input",
                       m->path, (unsigned long long)old->generation);
    }
    return 0;
}

/* Returns false if the local documents are not sufficient. */
static bool look_up(struct making *m)
{
    const struct shelf *s = depot_shelf(m->e->depot);
    const struct document *d = secret_version_find(m->e->depot, &m->wanted);
    m->world =
        (struct chain_world){.envelope = d,
                             .policy = d != NULL ? shelf_policy_in_force(s, bytes_str(d->envelope.policy_name)) : NULL,
                             .roster = shelf_roster(s),
                             .status = shelf_status(s)};
    return m->world.policy != NULL && shelf_fresh(s, now_ms(), NULL) == 0;
}

static int choose_members(struct making *m, struct err *err)
{
    struct next_members *members = &m->result->members;
    const struct put_plan *moved = &m->move.plan;
    put_plan_done(&m->move.plan);
    if (!m->terms->fits || !next_policy_is_due(m->world.policy, &m->world.envelope->envelope))
        return next_members_choose(&m->world, &m->terms->overrides, members, err);

    TRY(open_remote(m, err));
    m->move.remote = *m->terms->remote;
    m->move.choices.allows_outage = m->terms->allows_outage;
    TRY(next_policy_plan(&m->move, m->world.envelope, err));

    memcpy(members->stages, moved->stages, sizeof(members->stages));
    members->stage_count = moved->stage_count;
    (void)snprintf(members->changes, sizeof(members->changes), "from policy %s to %s", m->world.policy->name,
                   moved->policy->name);
    return 0;
}

static int plan(struct making *m, struct err *err)
{
    struct next_generation *r = m->result;
    if (!look_up(m))
        return err_set(err, ERR_STALE, "its documents are no longer current");

    TRY(choose_members(m, err));

    const struct envelope *old = &m->world.envelope->envelope;
    r->binds = envelope_is_exposed(old, &m->world.policy->policy);
    bool is_due =
        r->members.changes[0] != '\0' || m->terms->all || r->binds || recovery_is_due(old, &m->world.policy->policy);
    r->outcome = is_due ? NEXT_GENERATION_DUE : NEXT_GENERATION_UNCHANGED;
    r->generation = m->world.envelope->version + is_due;

    if (access(m->path, F_OK) != 0 && errno == ENOENT)
        return 0;
    CLEANUP_POINTER(document_unref) struct document *present = NULL;
    TRY(read_present(m, &present, err));
    return check_present(m, present, err);
}

/* A server may already hold a different secret under the generation that would be created here. */
static int ask_servers(struct making *m, struct err *err)
{
    gather_result_done(&m->papers);
    TRY(open_gather_documents(m->e, m->wanted.name, NULL, &m->papers, err));
    if (m->e->config->server_count > 0 && !m->papers.is_confirmed)
        return err_set(err, m->papers.fetch_error.code, "no server reported which version is the newest: %s",
                       m->papers.fetch_error.text);
    return 0;
}

/* ---- resealing */

static int read_piece(void *arg, struct secret *buffer, size_t *ret_len, struct err *err)
{
    struct making *m = arg;
    *ret_len = 0;
    if (m->old_payload.left == 0)
        return 0;
    return payload_read(&m->old_payload, buffer, ret_len, err);
}

static int write_chunk(void *arg, struct bytes chunk, struct err *err)
{
    const struct making *m = arg;
    if (fwrite(chunk.p, 1, chunk.len, m->payload) != chunk.len)
        return file_fault(m->payload_path, errno, "written", err);
    return 0;
}

/* An existing payload is left over from an interrupted run, and no envelope refers to it. */
static int create_payload(struct making *m, struct err *err)
{
    char name[PAYLOAD_NAME_MAX];
    payload_file_name(m->wanted.envelope, m->result->generation, name);
    if (snprintf(m->payload_path, PATH_MAX, "%s/%s", m->terms->directory, name) >= PATH_MAX)
        return err_set(err, ERR_USAGE, "--out: the path is too long");

    m->payload = fopen(m->payload_path, "w+e");
    return m->payload != NULL ? 0 : file_fault(m->payload_path, errno, "written", err);
}

static struct seal_verifier verifier_of(const struct making *m)
{
    m->terms->attestations->config = m->e->config;
    m->terms->attestations->remote = *m->terms->remote;
    return attestation_source_verifier(m->terms->attestations);
}

/* This runs before the walk, which may use up a quota or need approvals. */
static int check_members(const struct making *m, struct err *err)
{
    struct seal_order o = {.operation = m->world.envelope->envelope.operation,
                           .policy = next_policy_of(m),
                           .roster = m->world.roster,
                           .stages = m->result->members.stages,
                           .stage_count = m->result->members.stage_count,
                           .earlier = &m->world.envelope->envelope,
                           .verifier = verifier_of(m)};

    struct err why = {0};
    int rc = seal_check(&o, &why);
    if (rc == 0)
        return 0;
    if (rc != ERR_DOCUMENTS || *m->terms->remote != NULL || open_remote(m, &(struct err){0}) != 0)
        return err_set(err, rc, "%s", why.text);

    o.verifier = verifier_of(m); /* now the nodes can be asked for an attestation */
    return seal_check(&o, err);
}

/* This runs before the walk too. */
static int check_signer(const struct making *m, struct err *err)
{
    const struct document *old = m->world.envelope;
    const uint8_t *key = m->terms->owner->signer.public;
    if (!team_is_holder(root_of(m), old->envelope.owner, old->envelope.secret_name, key))
        return err_set(err, ERR_POLICY, "your key is not a holder of this secret");

    if (!m->terms->publishes)
        return 0;
    TRY(open_remote(m, err));
    struct remote *r = *m->terms->remote;
    TRY(remote_sync(r, err));
    return own_removal_check_name(r, old->envelope.owner, old->envelope.secret_name, m->terms->allows_outage, err);
}

/* The old version would open the same value after the new end date. `network publish` checks what this does not send.
 */
static int check_end(const struct making *m, struct err *err)
{
    const struct next_generation_options *terms = m->terms;
    const struct document *old = m->world.envelope;
    if (terms->span_ms == 0 || !terms->publishes || terms->keeps_earlier || old->envelope.secret_name[0] == '\0')
        return 0;
    return versions_rules_check_next(old, (struct versions_rules){.end_ms = lifetime_end_ms(now_ms(), terms->span_ms)},
                                     err);
}

/* `secret put` may number a new value at any time, also before this generation is published. Any free number is safe,
 * because the new envelope names its origin. */
static int reserve_generation(struct making *m, struct err *err)
{
    const struct envelope *old = &m->papers.envelope->envelope;
    struct remote **remote = m->terms->remote;
    if (old->secret_name[0] == '\0' && !m->terms->publishes)
        return 0;

    const struct remote_reservation wanted = {.owner = old->owner, .id = old->id, .least = old->generation + 1};
    uint64_t number = 0;
    TRY(open_remote(m, err));
    int rc = remote_reserve(*remote, &wanted, &number, err);
    if (rc != 0) { /* the next attempt starts from the newest roster */
        remote_close(*remote);
        *remote = NULL;
        return rc;
    }

    m->result->generation = number;
    return 0;
}

static int upload_payload(struct making *m, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *sealed = NULL;
    size_t copy_count = 0;
    TRY(document_open(buf_view(&m->note), (struct document_trust){root_of(m), next_policy_of(m)}, m->path, &sealed,
                      err));
    TRY(remote_payload_upload(*m->terms->remote, sealed, m->payload, transfer_progress_print, &copy_count, err));
    if (!m->terms->publishes)
        (void)fprintf(stderr, "enfilade: warning: publish %s within a day, or the nodes delete its large value\n",
                      m->path);
    return 0;
}

static int seal_again(struct making *m, struct err *err)
{
    const struct document *old = m->papers.envelope;
    uint64_t issued_ms = now_ms() / 1000 * 1000, span_ms = m->terms->span_ms;
    if (span_ms == 0 && old->envelope.secret_name[0] != '\0' && lifetime_is_old_default(old))
        span_ms = LIFETIME_ENDLESS; /* with a later time of issue, the date would look chosen */

    struct measurement_pin pins[STAGES_ALL_MAX] = {0}; /* a version that moves has none, but may get more stages */
    for (size_t i = 0; i < old->envelope.stage_count; i++)
        pins[i] = old->envelope.stages[i].pin;

    struct seal_order o = {.operation = old->envelope.operation,
                           .secret_name = old->envelope.secret_name,
                           .policy = m->move.plan.policy != NULL ? m->move.plan.policy : m->papers.policy,
                           .roster = m->world.roster,
                           .status = m->world.status,
                           .generation = m->result->generation,
                           .origin = old->envelope.origin,
                           .bridge_key = old->envelope.bridge_key,
                           .issued_ms = issued_ms,
                           .expires_ms = span_ms > 0 ? lifetime_end_ms(issued_ms, span_ms) : old->expires_ms,
                           .stages = m->result->members.stages,
                           .stage_count = m->result->members.stage_count,
                           .pins = pins,
                           .key = old->envelope.key,
                           .earlier = &old->envelope,
                           .owner = m->terms->owner->signer,
                           .team = old->envelope.owner,
                           .root = root_of(m),
                           .verifier = verifier_of(m),
                           .read = read_piece,
                           .write = m->old_payload.file != NULL ? write_chunk : NULL,
                           .arg = m};
    memcpy(o.id, old->envelope.id, sizeof(o.id));

    TRY(payload_unlock(old, &m->old_payload, m->key, err));
    if (o.write != NULL)
        TRY(create_payload(m, err));
    TRY(seal(&o, &m->note, err));

    if (m->payload != NULL && (fflush(m->payload) != 0 || fsync(fileno(m->payload)) != 0))
        return file_fault(m->payload_path, errno, "written", err);

    if (m->payload != NULL && o.secret_name[0] != '\0')
        TRY(upload_payload(m, err));
    return file_write(m->path, buf_view(&m->note), 0644, err);
}

/* Only opening proves that the secret was sealed for a template. A thief of the owner key can list
 * one whose shares are useless, and the next generation would have real ones. */
static bool warn_of_unopened(const struct making *m)
{
    const struct policy *p = &m->papers.policy->policy;
    const struct policy_template *opened = policy_template(p, m->papers.chain->chain.template);
    bool has_warned = false;
    if (opened == NULL)
        return false;

    for (const struct policy_template *t = p->templates; t < opened; t++) {
        if (envelope_sharing(&m->papers.envelope->envelope, t->name) == NULL)
            continue;

        has_warned = true;
        (void)fprintf(stderr,
                      "enfilade: warning: envelope %s was opened under template %s, and is also sealed for the "
                      "weaker %s, which it lists. Publish it only if you sealed it for that template\n",
                      m->papers.envelope->name, opened->name, t->name);
    }
    return has_warned;
}

/* Workloads must get a separate payload file before its envelope. Only that of a named secret is on the nodes. */
static int publish(struct making *m, struct err *err)
{
    if (m->payload != NULL && m->papers.envelope->envelope.secret_name[0] == '\0')
        return 0;

    struct err why = {0};
    int rc = remote_publish_note(*m->terms->remote, buf_view(&m->note), &why);
    m->result->is_published = rc == 0;
    if (rc != 0) /* not a code for which the caller would try again and find the file */
        return err_set(err, ERR_UNAVAILABLE, "%s; send %s with `enfilade network publish`", why.text, m->path);
    return 0;
}

static int make(struct making *m, struct bytes note, struct err *err)
{
    /* The note is offered twice, because the servers may lack it, or this client may lack the policy that verifies
     * it. */
    bool is_taken = depot_offer(m->e->depot, note, "the file", NULL) == 0;
    if (is_taken && m->terms->is_newest && plan(m, &(struct err){0}) == 0 &&
        (m->result->outcome != NEXT_GENERATION_DUE || m->terms->dry_run))
        return 0;

    TRY(ask_servers(m, err));
    int rc = depot_offer(m->e->depot, note, "the file", err);
    if (rc != 0 && rc != ERR_EXPIRED) /* the servers may have a renewed one */
        return rc;

    TRY(plan(m, err));
    if (m->result->outcome != NEXT_GENERATION_DUE || m->terms->dry_run)
        return 0;

    TRY(check_end(m, err));
    TRY(check_signer(m, err));
    TRY(check_members(m, err));
    const struct payload_download from = {m->e->config, m->e->depot, m->e->loop, &m->e->until_ms,
                                          transfer_progress_print};
    TRY(payload_download(&from, m->papers.envelope, &m->old_payload, err));
    TRY(open_key(m->e, &m->papers, &m->key, err));

    TRY(plan(m, err)); /* the walk may have brought newer documents */
    if (!hash_equal(m->world.envelope->hash, m->papers.envelope->hash) || m->result->outcome != NEXT_GENERATION_DUE)
        return err_set(err, ERR_STALE, "its documents were replaced while it was opened");

    const bool needs_review = warn_of_unopened(m);
    TRY(reserve_generation(m, err));
    TRY(seal_again(m, err));
    m->result->outcome = NEXT_GENERATION_CREATED;
    if (m->terms->publishes && !needs_review)
        return publish(m, err);
    return 0;
}

/* Takes the name of the owner's key from the signature, because the policy may not be available yet. */
static int take_name(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob, struct err *)
{
    struct note_key *owner = arg, named = *owner;
    WORDS_COPY_BYTES(named.name, name);
    if (note_line_signature(&named, name, blob).len > 0)
        *owner = named;
    return 0;
}

int next_generation_make(struct enf *e, const struct next_generation_options *terms, struct bytes note,
                         const struct document *given, struct next_generation *ret, struct err *err)
{
    struct making m = {.e = e, .terms = terms, .result = ret};
    const struct client_config usual = *e->config;

    ret->is_published = false;
    WORDS_COPY(m.wanted.name, given->envelope.operation);
    memcpy(m.wanted.envelope, given->envelope.id, ENVELOPE_ID_LEN);
    memcpy(m.wanted.owner.public, given->envelope.owner, ED25519_PUBLIC_LEN);
    struct bytes text;
    TRY(note_each(note, take_name, &m.wanted.owner, &text, err));

    if (snprintf(m.path, PATH_MAX, "%s/envelope-%s.note", terms->directory, given->name) >= PATH_MAX)
        return err_set(err, ERR_USAGE, "--out: the path is too long");

    buf_init(&m.note, NOTE_MAX);
    e->config->operations = &m.wanted; /* the owner's key replaces an entry in client.yaml */
    e->config->operation_count = 1;
    int rc = make(&m, note, err);
    *e->config = usual;

    if (m.payload != NULL)
        (void)fclose(m.payload);
    payload_source_done(&m.old_payload);
    secret_free(m.key);
    gather_result_done(&m.papers);
    put_version_done(&m.move);
    buf_done(&m.note);
    return rc;
}
