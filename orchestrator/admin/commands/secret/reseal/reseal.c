/* reseal: `enfilade reseal` reseals a batch of envelopes, one at a time. */
#include "common/base/file.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/secret/named.h"
#include "orchestrator/admin/commands/secret/reseal/next_generation.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/cli/json.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <unistd.h>

#define PER_CLIENT 256 /* envelopes, after which the client is recreated to empty its shelf */
#define MANY 1000      /* envelopes: more requests than a server answers in a minute */
#define TRIES 8        /* the pauses double and add up to a minute, the period of the nodes' rate limits */
#define PAUSE_MS 500u

static const char *const outcomes[] = {[NEXT_GENERATION_UNCHANGED] = "unchanged",
                                       [NEXT_GENERATION_EXISTS] = "done before",
                                       [NEXT_GENERATION_DUE] = "due",
                                       [NEXT_GENERATION_CREATED] = "resealed"};

struct batch {
    const char *config, *owner_key, *expires, *earlier;
    struct operands inputs;
    struct cli_list replace, drop;
    bool json, is_newest;

    struct next_generation_options terms;
    struct user_key owner;
    struct remote *remote;
    struct document *root; /* a reference; it says which teams the key holds */
    struct cli_list attestation_files;
    struct attestation_source attestations;
    int lock;
    struct envelope_index envelopes;
    bool is_member[MEMBER_OVERRIDES_MAX]; /* for each override: is its node a member of any envelope? */
    size_t count, done, others, failed, outcome_counts[NEXT_GENERATION_CREATED + 1];
    size_t bound, published;
    struct enf *e;
    int exit_code;
};

/* ---- options and inputs */

static int add_override(struct member_overrides *all, const char *text, bool drop, struct err *err)
{
    const char *option = drop ? "--drop" : "--replace";
    size_t len = strcspn(text, drop ? "" : "=");
    struct member_override *w = &all->at[all->count++];
    if (!name_ok(BYTES(text, len)) || (text[len] != '\0' && !name_ok(bytes_str(text + len + 1))))
        return err_set(err, ERR_USAGE, "%s: '%s' is not a valid node name", option, text);

    *w = (struct member_override){.drop = drop};
    memcpy(w->node, text, len);
    WORDS_COPY(w->successor, text[len] != '\0' ? text + len + 1 : "");

    for (const struct member_override *other = all->at; other < w; other++)
        if (str_equal(other->node, w->node))
            return err_set(err, ERR_USAGE, "%s: %s is named twice", option, w->node);
    return 0;
}

static bool is_own(void *arg, const struct envelope_header *c)
{
    const struct batch *b = arg;
    return memcmp(c->owner, b->owner.signer.public, ED25519_PUBLIC_LEN) == 0 ||
           team_has_member(&b->root->root, c->owner, b->owner.signer.public, TEAM_HOLDER);
}

static bool count_other(void *arg, const struct envelope_header *c)
{
    struct batch *b = arg;
    bool is_other = !is_own(b, c);
    b->others += is_other;
    return !is_other;
}

static int count_job(void *arg, const struct indexed_envelope *e, struct err *)
{
    struct batch *b = arg;
    b->count++;
    for (size_t i = 0; i < b->terms.overrides.count; i++)
        b->is_member[i] |= envelope_has_member(&e->document->envelope, b->terms.overrides.at[i].node);
    return 0;
}

static int on_fetched(void *arg, const struct stored_version *v, struct err *err)
{
    struct document *d = v->envelope;
    struct batch *b = arg;
    if (!team_is_holder(b->root, d->envelope.owner, d->envelope.secret_name, b->owner.signer.public))
        return 0;
    return envelope_index_add_document(&b->envelopes, d, err);
}

/* The configuration is a workload's, so the owner's key logs in at the nodes that this workload knows. */
static int connect_as_owner(struct batch *b, struct err *err)
{
    struct invitation invitation;
    const struct remote_source source = {.invitation = &invitation, .opened_key = &b->owner, .is_quiet = b->json};

    TRY(invitation_from_shelf(depot_shelf(b->e->depot), &invitation, err));
    TRY(remote_login_open(&source, &b->remote, err));
    return remote_sync(b->remote, err);
}

static int fetch_own_envelopes(struct batch *b, struct err *err)
{
    const uint8_t *owner = b->root->root.team_line_count > 0 ? NULL : b->owner.signer.public;
    const struct versions_query q = {b->remote, .scope = VERSIONS_CURRENT, .owner = owner, .arg = b};
    TRY(versions_each(&q, on_fetched, err));
    if (b->envelopes.count == 0)
        return err_set(err, ERR_USAGE, "the nodes have no secret of %s; give the envelopes as files", b->owner_key);
    return 0;
}

/* All envelopes are read before the first is opened, so that a mistake shows at once and not after hours. */
static int read_jobs(struct batch *b, struct err *err)
{
    b->envelopes.is_quiet = b->json;
    TRY(open_new(cli_config(b->config), &b->e, err));
    if (b->inputs.count == 0)
        TRY(connect_as_owner(b, err));

    const struct shelf *shelf = b->remote != NULL ? b->remote->shelf : depot_shelf(b->e->depot);
    b->root = document_ref(shelf_root(shelf));
    if (b->inputs.count == 0)
        TRY(fetch_own_envelopes(b, err));
    for (size_t i = 0; i < b->inputs.count; i++)
        TRY(envelope_index_add_path(&b->envelopes, b->inputs.at[i], err));

    TRY(envelope_index_each(&b->envelopes, NULL, count_other, count_job, b, err));
    if (b->count == 0)
        return err_set(err, ERR_USAGE, "none of the %zu envelopes is signed by %s", b->others, b->owner_key);
    return 0;
}

/* Two concurrent runs would create two different envelopes of one generation. */
static int lock_directory(struct batch *b, struct err *err)
{
    const char *directory = b->terms.directory;
    TRY(file_make_folder(directory, 0755, err));
    b->lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (b->lock < 0 || access(directory, W_OK) != 0)
        return file_fault(directory, errno, "written", err);

    if (flock(b->lock, LOCK_EX | LOCK_NB) != 0)
        return err_set(err, ERR_BUSY, "another reseal is writing to %s: wait until it finishes", directory);
    return 0;
}

static int prepare(struct batch *b, struct err *err)
{
    struct member_overrides *overrides = &b->terms.overrides;
    for (size_t i = 0; i < b->replace.count; i++)
        TRY(add_override(overrides, b->replace.at[i], false, err));
    for (size_t i = 0; i < b->drop.count; i++)
        TRY(add_override(overrides, b->drop.at[i], true, err));

    if (b->expires != NULL)
        TRY(lifetimes_parse(b->expires, &b->terms.span_ms, err));
    if (b->earlier != NULL && !str_equal(b->earlier, "keep"))
        return err_set(err, ERR_USAGE, "--earlier takes only keep here; use `enfilade secret withdraw` afterwards");
    b->terms.keeps_earlier = b->earlier != NULL;

    TRY(user_key_open(b->owner_key, &b->owner, err));
    b->terms.owner = &b->owner;
    b->terms.remote = &b->remote;
    b->attestations.files = &b->attestation_files;
    b->terms.attestations = &b->attestations;

    TRY(read_jobs(b, err));
    for (size_t i = 0; i < overrides->count; i++)
        if (!b->is_member[i])
            (void)fprintf(stderr, "enfilade: none of these envelopes is sealed to %s\n", overrides->at[i].node);

    if (b->count > MANY && !b->is_newest && !b->terms.all && !b->json)
        (void)fprintf(stderr, "enfilade: a server is asked about each of the %zu envelopes; --newest is faster\n",
                      b->count);

    if (b->terms.dry_run)
        return 0;
    return lock_directory(b, err);
}

/* ---- the batch */

static void put_line(const struct document *d, const struct next_generation *s, const struct err *failure)
{
    struct buf line;
    buf_init(&line, (size_t)8 * ERR_TEXT_MAX);

    struct json j = json_begin(&line);
    json_text(&j, "id", d->name);
    json_text(&j, "operation", d->envelope.operation);
    json_text(&j, "outcome", failure != NULL ? "failed" : outcomes[s->outcome]);
    if (failure != NULL)
        json_text(&j, "error", err_name(failure->code));
    else
        json_number(&j, "generation", s->generation);
    json_text(&j, "text", failure != NULL ? failure->text : s->members.changes);
    if (failure == NULL) {
        json_flag(&j, "published", s->is_published);
        json_flag(&j, "was_exposed", s->binds);
        json_flag(&j, "exposed", false);
    }

    json_end(&j);
    (void)cli_print(&line);
}

static void report(const struct batch *b, const struct document *d, const struct next_generation *s,
                   const struct err *failure)
{
    if (b->json) {
        put_line(d, s, failure);
        return;
    }

    const struct envelope *e = &d->envelope;
    printf("%zu/%zu %s %s: ", b->done, b->count, d->name, e->secret_name[0] != '\0' ? e->secret_name : e->operation);
    if (failure != NULL)
        printf("failed: %s\n", failure->text);
    else
        printf("%s, version %" PRIu64 "%s%s%s\n", outcomes[s->outcome], s->generation,
               s->members.changes[0] != '\0' ? ": " : "", s->members.changes,
               s->binds ? "; the previous version is exposed" : "");
}

static void run_job(struct batch *b, const struct indexed_envelope *job)
{
    struct next_generation s;
    struct err why;
    for (unsigned tries = 1;; tries++) {
        why = (struct err){0};
        int rc = next_generation_make(b->e, &b->terms, job->note, job->document, &s, &why);
        why.code = rc;
        const bool is_temporary = rc == ERR_RATE || rc == ERR_BUSY || (rc == ERR_STALE && tries == 1);
        if (tries == TRIES || !is_temporary)
            break;
        loop_pause(b->e->loop, PAUSE_MS << (tries - 1));
    }

    report(b, job->document, &s, why.code != 0 ? &why : NULL);
    (void)fflush(stdout);
    if (why.code == 0) {
        b->outcome_counts[s.outcome]++;
        b->bound += s.binds && s.outcome != NEXT_GENERATION_DUE;
        b->published += s.is_published;
        b->terms.is_newest = b->is_newest; /* now this client has roster and status from a server */
        return;
    }

    b->failed++;
    if ((int)err_exit(why.code) > b->exit_code)
        b->exit_code = (int)err_exit(why.code);
}

static int on_job(void *arg, const struct indexed_envelope *job, struct err *err)
{
    struct batch *b = arg;
    const bool needs_new_client = b->done % PER_CLIENT == 0;
    b->done++;
    if (needs_new_client) {
        open_free(b->e);
        b->e = NULL;
        b->terms.is_newest = false;
        TRY(open_new(cli_config(b->config), &b->e, err));
        depot_save_no_envelopes(b->e->depot);
    }

    run_job(b, job);
    return hardware_key_check(&b->owner.signer, err);
}

static int reseal_all(struct batch *b, struct err *err)
{
    TRY(prepare(b, err));
    hardware_key_follow(b->root);
    hardware_key_announce(&b->owner.signer, "resealing every secret", b->terms.dry_run ? 0 : b->count);
    b->envelopes.is_quiet = true; /* each envelope prints its own line */
    TRY(envelope_index_each(&b->envelopes, NULL, is_own, on_job, b, err));

    enum next_generation_outcome work = b->terms.dry_run ? NEXT_GENERATION_DUE : NEXT_GENERATION_CREATED;
    (void)fprintf(stderr, "enfilade: %zu %s, %zu done before, %zu unchanged, %zu failed, %zu of other owners\n",
                  b->outcome_counts[work], outcomes[work], b->outcome_counts[NEXT_GENERATION_EXISTS],
                  b->outcome_counts[NEXT_GENERATION_UNCHANGED], b->failed, b->others);
    if (b->terms.publishes)
        (void)fprintf(stderr, "enfilade: %zu published\n", b->published);

    size_t unsent = b->outcome_counts[NEXT_GENERATION_CREATED] - b->published;
    if (unsent > 0 || (b->terms.publishes && b->outcome_counts[NEXT_GENERATION_EXISTS] > 0))
        (void)fprintf(stderr, "enfilade: next, publish the files in %s\n", b->terms.directory);
    if (b->bound > 0)
        (void)fprintf(stderr,
                      "enfilade: %zu stay exposed until the old versions are withdrawn: after "
                      "publishing, run `enfilade document status --withdraw-older`\n",
                      b->bound);
    return 0;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct batch *b = arguments;
    if (b->owner_key == NULL || b->terms.directory == NULL)
        return err_set(err, ERR_USAGE, "reseal: --owner-key and --out are required");
    if (b->terms.fits && b->replace.count + b->drop.count > 0)
        return err_set(err, ERR_USAGE,
                       "reseal: --fitted chooses all members again, so it takes no --replace or --drop");

    b->inputs = operands;
    b->lock = -1;
    int rc = reseal_all(b, err);

    document_unref(b->root);
    remote_close(b->remote);
    open_free(b->e);
    envelope_index_done(&b->envelopes);
    user_key_close(&b->owner);
    if (b->lock >= 0)
        (void)close(b->lock);
    return rc == 0 ? b->exit_code : rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct batch, owner_key, "owner-key", "KEY",
                "The key of the envelopes' owner, or of a holder in that team."),
    OPTION_TEXT(struct batch, terms.directory, "out", "DIR",
                "Where to write the new envelopes and payloads. Publish them from there."),
    OPTION_FLAG(struct batch, terms.publishes, "publish",
                "Also send them to the nodes. An envelope that draws a warning about its "
                "templates, or has a payload file but no name, is left for you to publish."),
    OPTION_LIST(struct batch, replace, "replace", "OLD[=NEW]",
                "Also replace this node, with NEW or with any suitable node. Can be repeated."),
    OPTION_LIST(struct batch, drop, "drop", "NODE", "Remove this member without replacing it. Can be repeated."),
    OPTION_FLAG(struct batch, terms.all, "all", "Also reseal envelopes whose members do not change."),
    OPTION_FLAG(struct batch, terms.fits, "fitted",
                "Move each current version from its prefix's old policy to the one from `add --fit`, with the checks "
                "and the members of `secret put`. An owner of the prefix must have signed both. Signing keys and "
                "pinned versions keep their policy."),
    OPTION_FLAG(struct batch, is_newest, "newest",
                "Assume that the inputs are the newest versions, as in a server's own directory, and do not ask a "
                "server about unchanged ones. Use this for thousands of envelopes."),
    OPTION_TEXT(struct batch, expires, "expires", "SPAN",
                "How long the new envelopes can be opened (default: until the old ones expire)."),
    OPTION_TEXT(struct batch, earlier, "earlier", "keep",
                "With --publish, let --expires give a named secret an end date, or an earlier one. The old version has "
                "the same value, and stays open until you withdraw it."),
    OPTION_FLAG(struct batch, terms.dry_run, "dry-run",
                "Print what would change, without opening or writing anything."),
    NAMED_OUTAGE_ROW(struct batch, terms.allows_outage),
    ATTESTATION_ROW(struct batch, attestation_files),
    OPTION_CONFIG(struct batch, config),
    OPTION_JSON(struct batch, json),
};

static const char description[] =
    "The command opens this owner's envelopes with ordinary walks, and seals each one again for the current roster as "
    "its next version. Members that were removed or revoked are replaced, and members with new keys get new shares. "
    "Exposed envelopes, which `network status` lists, get shares that are bound to their template. Run the command "
    "where the policies allow a workload to open the envelopes. The walks count against quotas.\n"
    "\n"
    "A reseal keeps the name, the expiry and a pinned measurement, and without --fitted the policy and thresholds. It "
    "never changes which value is "
    "current. An envelope whose members stay is skipped, unless it is exposed or has other recovery keys than its "
    "policy. A node of profile 4 replaces a node of another profile only if --replace names it.\n"
    "\n"
    "After an interruption, run the command again with the same --out. Another directory could get a second envelope "
    "with the same number, which the nodes refuse. Withdraw the old versions once the new ones open.\n"
    "\n"
    "Without operands, the command fetches the owner's current envelopes from the nodes. "
    "A DIR may hold any number of envelopes, and its subdirectory `envelopes` is included. The list of operations in "
    "client.yaml is not used. With --json, the command prints one object per line for each envelope.";

const struct command command_reseal = {
    .operands = "--owner-key KEY --out DIR [FILE|DIR...]",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct batch, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade reseal --owner-key owner.pem --out resealed --replace n4=n5 --publish",
    .exit_codes = "0, or the highest one among the envelopes that failed. The command continues after a failure.",
    .locks_memory = true,
    .run = run,
};
