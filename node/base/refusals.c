/* refusals: keeps the grants in an array that is sorted by tag, and the refusals in a short list. */
#include "node/base/refusals.h"
#include "common/admission/enrolled_keys.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/yaml.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/device.h"
#include "node/base/membership.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAVE_PERIOD_MS 60000u
#define ISSUER_LEN 8u
#define POLICY_HASH_LEN 8u
#define USERS_MAX ((size_t)20000 * (HASH_LEN + 8 + 1))            /* as in proto/shape.c */
#define ISSUERS_MAX ((size_t)20000 * (HASH_LEN + ISSUER_LEN + 8)) /* as in proto/shape.c */

struct last_grant {
    uint8_t tag[REFUSALS_TAG_LEN];
    uint64_t time_ms;
    uint8_t key_hash[HASH_LEN], issuer[ISSUER_LEN]; /* zero under a tag with a policy */

    /* Zero unless the tag has a policy. `user` is the key's hash of an enrolled workload. */
    uint8_t policy_hash[POLICY_HASH_LEN], user[HASH_LEN];
    uint8_t level; /* The status of release 0.11 calls a workload too old unless it gets this. */
};

enum refusal_kind {
    REFUSAL_DENIED,     /* reported once some node is known to have granted the tag */
    REFUSAL_REVOKED,    /* reported while the workload is revoked */
    REFUSAL_CA_REMOVED, /* the handshake fails, so this is deduced from the last grant, and does not expire */
    REFUSAL_UNVERIFIED,
    REFUSAL_NAMED,    /* like REFUSAL_DENIED, but the stage names the workload, so it is always reported */
    REFUSAL_NO_GRANT, /* under the tag of an enrolled workload's key; reported until some node has granted that */
    REFUSAL_OLDER,    /* under a tag that is never granted, and always reported */
};

struct refusal {
    uint8_t tag[REFUSALS_TAG_LEN], key_hash[HASH_LEN], owner[ED25519_PUBLIC_LEN];
    enum refusal_kind kind;
    bool was_granted;
    uint64_t time_ms;
    name_text policy;
    char cause[REFUSALS_CAUSE_MAX];
    name_text machine; /* or ""; the rows in a file of release 0.10 end before it */
};

/* The file has this header, the refusals and then the grants, all in this host's byte order. */
struct file_header {
    uint8_t hash[HASH_LEN]; /* of all that follows it */
    uint32_t refusal_len, refusal_count;
};

struct refusals {
    struct worker_job save;
    struct buf saving; /* the job's while is_saving */
    char path[PATH_MAX];
    bool is_saving, is_unsaved, has_new_times;
    uint64_t save_at_ms;                 /* monotonic */
    uint8_t documents_checked[HASH_LEN]; /* identifies the documents with which the issuers were last compared */
    size_t count, grant_count;
    struct refusal at[REFUSALS_MAX];
    struct last_grant grants[REFUSALS_GRANTS_MAX];
};

static void make_tag(struct bytes identity, const char *policy, uint64_t stage, uint8_t ret[REFUSALS_TAG_LEN])
{
    struct {
        uint8_t identity[HASH_LEN], policy[HASH_LEN], stage[8];
    } input;
    sha256(identity, input.identity);
    sha256(bytes_str(policy), input.policy);
    u64be_put(stage, input.stage);

    uint8_t hash[HASH_LEN];
    sha256(BYTES((const uint8_t *)&input, sizeof(input)), hash);
    memcpy(ret, hash, REFUSALS_TAG_LEN);
}

enum standing { NOT_ENROLLED, ENROLLED, REVOKED };

static enum standing find_workload(const struct node *n, const uint8_t key_hash[HASH_LEN], struct device *ret)
{
    if (devices_by_key(shelf_last_inventory(n->shelf), key_hash, ret, NULL) != 0)
        return NOT_ENROLLED;
    if (!status_revokes(shelf_last_status(n->shelf), REVOKED_DEVICE, bytes_str(ret->id)))
        return ENROLLED;

    device_recall_name(ret);
    return REVOKED;
}

/* ---- grants */

/* Both arguments begin with a tag. */
static int by_tag(const void *a, const void *b)
{
    return memcmp(a, b, REFUSALS_TAG_LEN);
}

static struct last_grant *find_grant(struct refusals *r, const uint8_t *tag)
{
    return bsearch(tag, r->grants, r->grant_count, sizeof(r->grants[0]), by_tag);
}

static void forget_oldest_grant(struct refusals *r)
{
    size_t oldest = 0;
    for (size_t i = 1; i < r->grant_count; i++)
        if (r->grants[i].time_ms < r->grants[oldest].time_ms)
            oldest = i;

    r->grant_count--;
    memmove(&r->grants[oldest], &r->grants[oldest + 1], (r->grant_count - oldest) * sizeof(r->grants[0]));
}

static struct last_grant *add_grant(struct refusals *r, const uint8_t *tag)
{
    if (r->grant_count == REFUSALS_GRANTS_MAX)
        forget_oldest_grant(r);

    size_t place = r->grant_count++;
    for (; place > 0 && by_tag(&r->grants[place - 1], tag) > 0; place--)
        r->grants[place] = r->grants[place - 1];

    r->grants[place] = (struct last_grant){.time_ms = 0};
    memcpy(r->grants[place].tag, tag, REFUSALS_TAG_LEN);
    r->is_unsaved = true;
    return &r->grants[place];
}

/* ---- refusals */

static struct refusal *find_refusal(struct refusals *r, const uint8_t *tag)
{
    for (size_t i = 0; i < r->count; i++)
        if (by_tag(r->at[i].tag, tag) == 0)
            return &r->at[i];
    return NULL;
}

static void remove_refusal(struct refusals *r, struct refusal *f)
{
    *f = r->at[--r->count];
    r->is_unsaved = true;
}

static bool is_confirmed(const struct refusal *f)
{
    if (f->kind == REFUSAL_DENIED || f->kind == REFUSAL_NAMED)
        return f->was_granted;
    return f->kind != REFUSAL_UNVERIFIED && f->kind != REFUSAL_NO_GRANT;
}

static bool is_never_granted(const struct refusal *f)
{
    return (f->kind == REFUSAL_NAMED || f->kind == REFUSAL_NO_GRANT) && !f->was_granted;
}

/* Callers that never had a grant cannot displace those that had one. Returns NULL if there is no room. */
static struct refusal *find_room(struct refusals *r, const struct refusal *wanted)
{
    if (r->count < REFUSALS_MAX)
        return &r->at[r->count++];

    struct refusal *least = &r->at[0];
    for (struct refusal *f = r->at; f < r->at + r->count; f++) {
        const bool is_alike = is_confirmed(f) == is_confirmed(least);
        if (is_alike ? f->time_ms < least->time_ms : !is_confirmed(f))
            least = f;
    }
    return is_confirmed(least) && !is_confirmed(wanted) ? NULL : least;
}

static void put_refusal(struct refusals *r, struct refusal f, const char *cause)
{
    struct refusal *place = find_refusal(r, f.tag);
    if (place != NULL && is_confirmed(place) && (f.kind == REFUSAL_UNVERIFIED || f.kind == REFUSAL_NO_GRANT))
        return;

    f.was_granted = find_grant(r, f.tag) != NULL || (place != NULL && place->was_granted);
    WORDS_COPY(f.cause, cause);

    if (place == NULL)
        place = find_room(r, &f);
    if (place == NULL)
        return;

    *place = f;
    r->is_unsaved = true;
}

/* ---- events */

static struct last_grant *note_tag(const struct node *n, struct bytes identity, const char *policy, uint64_t stage)
{
    struct refusals *r = n->refusals;
    uint8_t tag[REFUSALS_TAG_LEN];
    make_tag(identity, policy, stage, tag);

    struct refusal *f = find_refusal(r, tag);
    if (f != NULL)
        remove_refusal(r, f);

    struct last_grant *g = find_grant(r, tag);
    if (g == NULL)
        g = add_grant(r, tag);
    g->time_ms = clock_now_ms(&n->clock);
    r->has_new_times = true;
    return g;
}

void refusals_note_user(const struct node *n, const struct refusal_party *p)
{
    if (n->refusals == NULL)
        return;

    struct last_grant *g = note_tag(n, p->identity, p->policy, p->stage);
    n->refusals->is_unsaved |= g->level != p->level;
    g->level = (uint8_t)p->level;

    uint8_t hash[HASH_LEN];
    sha256(bytes_str(p->policy), hash);
    memcpy(g->policy_hash, hash, POLICY_HASH_LEN);
    if (p->is_enrolled)
        memcpy(g->user, p->key_hash, HASH_LEN);
}

void refusals_note_grant(const struct node *n, const struct refusal_party *p)
{
    if (n->refusals == NULL)
        return;

    refusals_note_user(n, p);
    if (p->key_hash == NULL) { /* a guest that passes ends the hint */
        (void)note_tag(n, BYTES_NONE, p->policy, p->stage);
        return;
    }

    struct last_grant *g = note_tag(n, p->identity, "", 0);
    n->refusals->is_unsaved |= memcmp(g->issuer, p->issuer_hash, ISSUER_LEN) != 0;
    memcpy(g->key_hash, p->key_hash, HASH_LEN);
    memcpy(g->issuer, p->issuer_hash, ISSUER_LEN);
}

/* The name takes the place of an identity, so that the grants of one cluster do not end the hint about another. */
void refusals_note_issuer_keys(const struct node *n, const struct refusal_party *p)
{
    if (n->refusals != NULL)
        (void)note_tag(n, bytes_str(p->issuer_keys), p->policy, p->stage);
}

static void note_refusal(const struct node *n, const struct refusal_party *p, enum refusal_kind kind, const char *cause)
{
    if (n->refusals == NULL)
        return;

    struct refusal f = {.kind = kind, .time_ms = clock_now_ms(&n->clock)};
    if (kind == REFUSAL_NO_GRANT)
        make_tag(p->identity, "", 0, f.tag);
    else if (kind == REFUSAL_OLDER)
        make_tag(p->identity, "", UINT64_MAX, f.tag);
    else
        make_tag(p->issuer_keys != NULL ? bytes_str(p->issuer_keys) : p->identity, p->policy, p->stage, f.tag);
    if (kind == REFUSAL_NO_GRANT && find_grant(n->refusals, f.tag) != NULL)
        return;

    WORDS_COPY(f.policy, p->policy);
    WORDS_COPY(f.machine, p->machine != NULL ? p->machine : "");
    if (p->key_hash != NULL)
        memcpy(f.key_hash, p->key_hash, HASH_LEN);
    if (p->owner != NULL)
        memcpy(f.owner, p->owner, sizeof(f.owner));

    put_refusal(n->refusals, f, cause);
}

void refusals_note_denial(const struct node *n, const struct refusal_party *p, const char *cause)
{
    if (p->identity.len == 0)
        note_refusal(n, p, REFUSAL_UNVERIFIED, cause);
    else
        note_refusal(n, p, p->is_named ? REFUSAL_NAMED : REFUSAL_DENIED, cause);

    if (p->is_enrolled && !p->is_named)
        note_refusal(n, p, REFUSAL_NO_GRANT, cause);
}

void refusals_note_key(const struct node *n, const uint8_t key_hash[HASH_LEN], bool is_revoked)
{
    const struct refusal_party p = {.identity = BYTES(key_hash, HASH_LEN), .key_hash = key_hash, .policy = ""};
    if (is_revoked)
        note_refusal(n, &p, REFUSAL_REVOKED, "it is revoked, but still asks for secrets; find out who runs it");
    else
        note_refusal(n, &p, REFUSAL_DENIED, "it is no longer enrolled; run `enfilade enroll` on it, or stop it");
}

/* It has the identity under which a grant to this certificate is noted. */
static struct refusal_party party_of_certificate(const struct node *n, const uint8_t *key_hash, const char *uri)
{
    struct device d;
    const bool is_known_by_uri = uri[0] != '\0' && find_workload(n, key_hash, &d) == NOT_ENROLLED;
    const struct bytes identity = is_known_by_uri ? bytes_str(uri) : BYTES(key_hash, HASH_LEN);
    return (struct refusal_party){.identity = identity, .key_hash = key_hash, .policy = ""};
}

void refusals_note_older(const struct node *n, const uint8_t key_hash[HASH_LEN], const char *uri, unsigned level)
{
    char cause[REFUSALS_CAUSE_MAX];
    (void)snprintf(cause, sizeof(cause),
                   "the workload runs release 0.%u, which is too old; upgrade it, restart its running programs, and "
                   "rebuild its initramfs or image. This report can last for a day after the last refusal",
                   level);

    struct device d;
    const struct refusal_party p = party_of_certificate(n, key_hash, uri);
    note_refusal(n, &p, find_workload(n, key_hash, &d) == ENROLLED ? REFUSAL_OLDER : REFUSAL_DENIED, cause);
}

void refusals_note_outdated(const struct node *n, const uint8_t key_hash[HASH_LEN], const char *uri, bool has_expired)
{
    char cause[REFUSALS_CAUSE_MAX];
    (void)snprintf(cause, sizeof(cause),
                   "it %s. Issue a new one; on an enrolled workload, run `enfilade enroll` again with the same "
                   "options, and then `enfilade device certify NAME` here",
                   has_expired ? "has expired" : "is not valid yet");

    const struct refusal_party p = party_of_certificate(n, key_hash, uri);
    note_refusal(n, &p, REFUSAL_UNVERIFIED, cause);
}

void refusals_note_handshake(const struct node *n, const uint8_t key_hash[HASH_LEN], const char *uri)
{
    if (!refusals_are_open(n))
        return;

    uint8_t tag[REFUSALS_TAG_LEN];
    make_tag(party_of_certificate(n, key_hash, uri).identity, "", 0, tag);

    struct refusal *f = find_refusal(n->refusals, tag);
    if (f != NULL && f->kind == REFUSAL_UNVERIFIED)
        remove_refusal(n->refusals, f);
}

/* ---- other nodes */

bool refusals_are_open(const struct node *n)
{
    return n->refusals != NULL && n->refusals->count > 0;
}

void refusals_write_tags(const struct node *n, struct buf *ret_tags)
{
    if (n->refusals == NULL)
        return;

    for (size_t i = 0; i < n->refusals->count; i++)
        buf_put(ret_tags, BYTES_OF(n->refusals->at[i].tag));
}

void refusals_write_grants(const struct node *n, struct bytes tags, struct buf *ret_granted)
{
    if (n->refusals == NULL)
        return;

    for (size_t at = 0; at + REFUSALS_TAG_LEN <= tags.len; at += REFUSALS_TAG_LEN) {
        struct last_grant *g = find_grant(n->refusals, tags.p + at);
        if (g == NULL)
            continue;

        /* A grant from when the clock was ahead would end every refusal until that date. */
        if (g->time_ms > clock_now_ms(&n->clock) + CLOCK_SKEW_MS)
            g->time_ms = 0;

        buf_put(ret_granted, BYTES_OF(g->tag));
        buf_u64be(ret_granted, g->time_ms);
    }
}

static void learn_grant(struct refusals *r, const uint8_t *tag, uint64_t time_ms)
{
    struct refusal *f = find_refusal(r, tag);
    if (f == NULL)
        return;

    r->is_unsaved |= !f->was_granted;
    f->was_granted = true;
    if (time_ms <= f->time_ms)
        return;

    /* The node with the later grant knows the workload's present CA. */
    struct last_grant *own = find_grant(r, tag);
    if (own != NULL)
        memset(own->key_hash, 0, HASH_LEN);
    remove_refusal(r, f);
}

void refusals_learn_grants(const struct node *n, struct bytes granted)
{
    const size_t row_len = REFUSALS_TAG_LEN + 8;
    if (n->refusals == NULL)
        return;

    for (size_t at = 0; at + row_len <= granted.len; at += row_len) {
        struct cursor c = {.left = BYTES(granted.p + at + REFUSALS_TAG_LEN, 8)};
        uint64_t time_ms = 0;
        if (cursor_u64be(&c, &time_ms) == 0)
            learn_grant(n->refusals, granted.p + at, time_ms);
    }
}

/* ---- the documents */

static void find_removed_issuers(const struct node *n, const struct root *root)
{
    struct refusals *r = n->refusals;
    uint8_t listed[DEVICE_CAS_MAX][HASH_LEN];
    for (size_t i = 0; i < root->device_ca_count; i++)
        sha256(BYTES(root->device_cas[i].der, root->device_cas[i].len), listed[i]);

    for (const struct last_grant *g = r->grants; g < r->grants + r->grant_count; g++) {
        bool is_in_order = bytes_is_zero(BYTES_OF(g->key_hash));
        for (size_t i = 0; i < root->device_ca_count; i++)
            is_in_order = is_in_order || memcmp(g->issuer, listed[i], ISSUER_LEN) == 0;

        struct device d;
        if (is_in_order || find_workload(n, g->key_hash, &d) != ENROLLED)
            continue;

        struct refusal f = {.kind = REFUSAL_CA_REMOVED, .time_ms = g->time_ms};
        memcpy(f.tag, g->tag, sizeof(f.tag));
        memcpy(f.key_hash, g->key_hash, HASH_LEN);
        put_refusal(r, f, "the root no longer lists the CA of the certificate that it last used; give it a new one");
    }
}

static bool is_over(const struct node *n, const struct refusal *f, bool have_documents_changed)
{
    struct device d;
    if (f->kind == REFUSAL_CA_REMOVED)
        return have_documents_changed;
    if (f->kind == REFUSAL_REVOKED && have_documents_changed && find_workload(n, f->key_hash, &d) == ENROLLED)
        return true;
    if (is_never_granted(f) && have_documents_changed && find_workload(n, f->key_hash, &d) != ENROLLED)
        return true;
    const bool ends_with_revocation = f->kind == REFUSAL_UNVERIFIED || f->kind == REFUSAL_OLDER;
    if (ends_with_revocation && have_documents_changed && find_workload(n, f->key_hash, &d) == REVOKED)
        return true;

    /* A time in the future comes from a clock that was wrong. */
    const uint64_t now_ms = clock_now_ms(&n->clock);
    return now_ms >= f->time_ms + REFUSALS_KEEP_MS || f->time_ms > now_ms + CLOCK_SKEW_MS;
}

static void follow_documents(const struct node *n)
{
    struct refusals *r = n->refusals;
    const struct document *root = shelf_root(n->shelf);
    const struct document *inventory = shelf_last_inventory(n->shelf), *status = shelf_last_status(n->shelf);
    if (root == NULL || inventory == NULL || status == NULL)
        return;

    uint8_t documents[HASH_LEN];
    for (size_t i = 0; i < HASH_LEN; i++)
        documents[i] = root->hash[i] ^ inventory->hash[i] ^ status->hash[i];
    const bool have_changed = !hash_equal(documents, r->documents_checked);
    memcpy(r->documents_checked, documents, HASH_LEN);

    for (size_t i = r->count; i-- > 0;)
        if (is_over(n, &r->at[i], have_changed))
            remove_refusal(r, &r->at[i]);
    if (have_changed && !enrolled_keys_are_admitted(n->shelf))
        find_removed_issuers(n, &root->root);
}

/* ---- the report */

/* A refusal does not have the secret's name, so a member must hold every prefix of the team. */
static bool may_see_name(const struct node *n, const struct caller *who, const struct refusal *f)
{
    if (who == NULL)
        return false;

    const struct document *root = shelf_root(n->shelf);
    return (who->rights & LOGIN_AUDIT) != 0 || (who->has_key && membership_holds_all(root, who->key, f->owner));
}

/* The name of a dropped key may belong to a healthy workload by now. */
static const char *cause_of(const struct node *n, const struct refusal *f)
{
    struct device d;
    const bool is_listed = devices_by_key(shelf_last_inventory(n->shelf), f->key_hash, &d, NULL) == 0;
    if (f->kind == REFUSAL_REVOKED && is_listed && revoked_is_dropped_id(bytes_str(d.id)))
        return "that is its former key, which was dropped but still asks for secrets; find out who runs it";
    return f->cause;
}

void refusals_report(const struct node *n, const struct caller *who, struct refusals_report *ret)
{
    ret->count = 0;
    if (n->refusals == NULL)
        return;

    follow_documents(n);
    for (const struct refusal *f = n->refusals->at; f < n->refusals->at + n->refusals->count; f++) {
        if ((f->kind == REFUSAL_DENIED && !f->was_granted) || (f->kind == REFUSAL_NO_GRANT && f->was_granted))
            continue;

        char *cause = ret->causes[ret->count];
        (void)snprintf(cause, sizeof(ret->causes[0]), "%s%s", is_never_granted(f) ? REFUSAL_CAUSE_NEVER : "",
                       cause_of(n, f));

        struct device d;
        const char *known = find_workload(n, f->key_hash, &d) != NOT_ENROLLED ? d.id : f->machine;
        char *name = ret->names[ret->count];
        words_copy(name, sizeof(name_text), may_see_name(n, who, f) ? known : "");
        ret->at[ret->count++] = (struct msg_refusal){.policy = bytes_str(f->policy),
                                                     .cause = bytes_str(cause),
                                                     .workload = bytes_str(name),
                                                     .is_unverified = f->kind == REFUSAL_UNVERIFIED};
    }
}

void refusals_write_users(const struct node *n, struct bytes policy, struct buf *ret_rows)
{
    buf_init(ret_rows, USERS_MAX);
    if (n->refusals == NULL)
        return;

    uint8_t hash[HASH_LEN];
    sha256(policy, hash);
    const struct refusals *r = n->refusals;
    for (const struct last_grant *g = r->grants; g < r->grants + r->grant_count && ret_rows->len < USERS_MAX; g++) {
        if (memcmp(g->policy_hash, hash, POLICY_HASH_LEN) != 0)
            continue;
        buf_put(ret_rows, BYTES_OF(g->user));
        buf_u64be(ret_rows, g->time_ms);
        buf_put(ret_rows, BYTES(&g->level, 1));
    }
}

void refusals_write_issuers(const struct node *n, struct buf *ret_rows)
{
    buf_init(ret_rows, ISSUERS_MAX);
    if (n->refusals == NULL)
        return;

    const struct refusals *r = n->refusals;
    for (const struct last_grant *g = r->grants; g < r->grants + r->grant_count && ret_rows->len < ISSUERS_MAX; g++) {
        if (bytes_is_zero(BYTES_OF(g->key_hash)))
            continue;
        buf_put(ret_rows, BYTES_OF(g->key_hash));
        buf_put(ret_rows, BYTES_OF(g->issuer));
        buf_u64be(ret_rows, g->time_ms);
    }
}

/* ---- the file */

static void hash_file(struct bytes file, uint8_t ret[HASH_LEN])
{
    sha256(BYTES(file.p + HASH_LEN, file.len - HASH_LEN), ret);
}

static void save_run(struct worker_job *job)
{
    struct refusals *r = (struct refusals *)job;
    if (!buf_ok(&r->saving))
        return;

    hash_file(buf_view(&r->saving), r->saving.p);
    (void)!file_write(r->path, buf_view(&r->saving), 0600, &(struct err){0}); /* a bad disk is reported elsewhere */
}

static void on_saved(struct worker_job *job, bool cancelled)
{
    struct refusals *r = (struct refusals *)job;
    r->is_saving = false;
    r->is_unsaved |= cancelled;
    buf_done(&r->saving);
}

static void prepare_save(struct refusals *r)
{
    r->save = (struct worker_job){.run = save_run, .done = on_saved};
    r->is_unsaved = false;

    const struct file_header header = {.refusal_len = sizeof(r->at[0]), .refusal_count = (uint32_t)r->count};
    buf_init(&r->saving, sizeof(*r));
    buf_put(&r->saving, BYTES((const uint8_t *)&header, sizeof(header)));
    buf_put(&r->saving, BYTES((const uint8_t *)r->at, r->count * sizeof(r->at[0])));
    buf_put(&r->saving, BYTES((const uint8_t *)r->grants, r->grant_count * sizeof(r->grants[0])));
}

void refusals_tick(const struct node *n)
{
    struct refusals *r = n->refusals;
    if (r == NULL)
        return;

    follow_documents(n);

    const uint64_t now_ms = clock_monotonic_ms(&n->clock);
    if (!r->is_unsaved || r->is_saving || now_ms < r->save_at_ms)
        return;

    prepare_save(r);
    r->save_at_ms = now_ms + SAVE_PERIOD_MS;
    r->is_saving = buf_ok(&r->saving) && worker_submit(n->store_thread, &r->save) == 0;
    if (!r->is_saving)
        on_saved(&r->save, true);
}

static void load(struct refusals *r, struct bytes file)
{
    struct file_header header;
    if (file.len < sizeof(header))
        return;

    uint8_t hash[HASH_LEN];
    hash_file(file, hash);
    memcpy(&header, file.p, sizeof(header));
    const size_t row_len = header.refusal_len, short_len = offsetof(struct refusal, machine);
    if (!hash_equal(hash, header.hash) || row_len < short_len || row_len > sizeof(r->at[0]))
        return;

    const size_t rows_len = file.len - sizeof(header), refusals_len = header.refusal_count * row_len;
    if (header.refusal_count > REFUSALS_MAX || refusals_len > rows_len || rows_len - refusals_len > sizeof(r->grants))
        return;

    r->count = header.refusal_count;
    r->grant_count = (rows_len - refusals_len) / sizeof(r->grants[0]);
    for (size_t i = 0; i < r->count; i++)
        memcpy(&r->at[i], file.p + sizeof(header) + i * row_len, row_len == sizeof(r->at[0]) ? row_len : short_len);
    memcpy(r->grants, file.p + sizeof(header) + refusals_len, rows_len - refusals_len);
}

int refusals_open(struct node *n)
{
    struct refusals *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;
    n->refusals = r;

    if (file_join(n->config->state, REFUSALS_FILE, r->path, sizeof(r->path), NULL) != 0)
        return 0;

    CLEANUP(buf_done) struct buf file = {0};
    if (file_read(r->path, sizeof(*r), &file, &(struct err){0}) == 0)
        load(r, buf_view(&file));
    return 0;
}

void refusals_close(struct node *n)
{
    /* A grant that only changes a time does not set is_unsaved, but it may end a refusal at a node that is down. */
    struct refusals *r = n->refusals;
    if (r != NULL && (r->is_unsaved || r->has_new_times)) {
        prepare_save(r);
        save_run(&r->save);
        buf_done(&r->saving);
    }

    free(r);
    n->refusals = NULL;
}
