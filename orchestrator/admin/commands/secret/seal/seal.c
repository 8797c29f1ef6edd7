/* seal: enfilade seal: a secret into a signed envelope. */
#include "orchestrator/seal/seal.h"
#include "common/base/cleanup.h"
#include "common/base/io.h"
#include "common/crypto/key_file.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/secret/earlier.h"
#include "orchestrator/admin/commands/secret/seal/seal_connected.h"
#include "orchestrator/admin/commands/secret/seal/self_measure.h"
#include "orchestrator/admin/commands/secret/seal/stage_options.h"
#include "orchestrator/admin/commands/secret/value_check.h"
#include "orchestrator/admin/join/attestation_source.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/seal/payload_file.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct work { /* files of one sealing */
    int in;
    bool begun;      /* there is a secret */
    bool is_checked; /* with `--in -` */
    FILE *payload;
    char made[PATH_MAX]; /* the payload's path, once there is a file of ours */
    char id[2 * ENVELOPE_ID_LEN + 1];
    struct seal_target target;
    uint8_t team[ED25519_PUBLIC_LEN]; /* the owner in the envelope */
    struct envelope_key key;
    struct self_pins *self;
};

static int read_piece(void *arg, struct secret *room, size_t *ret_len, struct err *err)
{
    struct work *w = arg;
    size_t len = 0;
    if (io_read_full(w->in, secret_write(room), secret_len(room), &len) != 0)
        return err_set(err, errno == EISDIR ? ERR_USAGE : ERR_IO, "--in: the secret cannot be read: %s",
                       strerror(errno));
    if (!w->begun && len == 0) /* whoever opened it would go on with nothing */
        return err_set(err, ERR_USAGE, "--in: it is empty: there is no secret to seal");
    if (!w->begun && w->is_checked && len < secret_len(room))
        TRY(value_check_stdin(BYTES(secret_borrow(room).p, len), "--in", err));

    w->begun = true;
    *ret_len = len;
    return 0;
}

/* What the envelope of a key opens to. */
static int read_public_half(void *arg, struct secret *room, size_t *ret_len, struct err *)
{
    const struct work *w = arg;
    *ret_len = key_type_to_spki(w->key.type, w->key.public, secret_write(room));
    return 0;
}

static int write_chunk(void *arg, struct bytes chunk, struct err *err)
{
    const struct work *w = arg;
    if (fwrite(chunk.p, 1, chunk.len, w->payload) != chunk.len)
        return err_set(err, ERR_IO, "the payload cannot be written: %s", strerror(errno));
    return 0;
}

struct given {
    const char *operation, *policy, *owner_key, *in, *out, *payload, *id, *generation, *expires, *config, *weakest;
    const char *use, *public_key, *replaces, *earlier;
    struct cli_list stages, documents, pcrs, attestations;
    bool json, self, is_new, is_offline, allows_outage;
};

/* A holder replaces an envelope of the team. seal_target_find reports a file that cannot be read. */
static void find_team(const struct given *g, struct seal_order *o, struct work *w)
{
    CLEANUP(buf_done) struct buf file = {0};
    CLEANUP_POINTER(document_unref) struct document *old = NULL;
    if (g->replaces != NULL)
        (void)!cli_read_typed(g->replaces, &file, &old, NULL);

    const struct envelope *e = old != NULL && old->type == DOCUMENT_ENVELOPE ? &old->envelope : NULL;
    const bool is_holder = e != NULL && team_is_holder(o->root, e->owner, e->secret_name, o->owner.public);
    o->team = memcpy(w->team, is_holder ? e->owner : o->owner.public, sizeof(w->team));
}

static int fill_order(const struct given *g, struct loader *shelf, struct seal_order *o, struct work *w,
                      struct err *err)
{
    struct seal_request request = {.operation = g->operation,
                                   .id = g->id,
                                   .generation = g->generation,
                                   .replaces = g->replaces,
                                   .out = g->out,
                                   .is_new = g->is_new};
    o->root = shelf_root(shelf->shelf);
    find_team(g, o, w);
    memcpy(request.owner, o->team, sizeof(request.owner));
    TRY(seal_target_find(&request, shelf, &w->target, err));
    if (shelf->remote != NULL)
        TRY(seal_connected_reserve(shelf->remote, o->team, &w->target, err));

    o->operation = g->operation;
    o->secret_name = w->target.secret_name;
    o->generation = w->target.generation;
    memcpy(o->id, w->target.id, sizeof(o->id));

    uint64_t span_ms;
    TRY(lifetimes_parse_span(g->expires != NULL ? g->expires : "365d", &span_ms, err));
    o->issued_ms = cli_now_s_ms();
    o->expires_ms = o->issued_ms + span_ms;

    o->roster = shelf_roster(shelf->shelf);
    o->status = shelf_status(shelf->shelf);
    if (o->roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "no roster among the documents");
    return 0;
}

/* The owner has not chosen the text of a policy that comes from the nodes, and the policy role alone can change it. */
static int check_consent(const struct shelf *s, const struct document *policy, const struct seal_order *o,
                         struct err *err)
{
    const struct note_key *listed = policy_owners_find(policy, o->team); /* seal refuses a stranger */
    if (listed == NULL || shelf_team_check_policy(s, policy, o->team, o->secret_name, NULL) == 0)
        return 0;

    return err_set(
        err, ERR_POLICY,
        "you have not signed version %llu of policy %s. Review it with `enfilade document show`, and sign it "
        "or give its file to --policy if you agree",
        (unsigned long long)policy->version, policy->name);
}

static int offer_policy(const char *path, struct loader *shelf, const struct seal_order *o, const struct document **ret,
                        struct err *err)
{
    const bool may_be_name = shelf->config != NULL && shelf->config->is_connected && access(path, F_OK) != 0;
    if (may_be_name) {
        *ret = shelf_policy_in_force(shelf->shelf, bytes_str(path));
        if (*ret != NULL)
            return check_consent(shelf->shelf, *ret, o, err);
    }

    CLEANUP(buf_done) struct buf note;
    enum shelf_outcome outcome;
    int rc = cli_read_note(path, &note, err);
    if (rc == 0)
        rc = shelf_offer(shelf->shelf, buf_view(&note), path, now_ms(), &outcome, ret, err);
    if (rc == 0 && (*ret)->type != DOCUMENT_POLICY)
        rc = err_set(err, ERR_USAGE, "%s is not a policy", path);
    if (rc != 0)
        return err_wrap(err, rc, "--policy");
    return 0;
}

static int take_key(const struct given *g, struct seal_order *o, struct work *w, struct err *err)
{
    w->key.use = str_equal(g->use, "sign") ? KEY_USE_SIGN : KEY_USE_DECRYPT;
    int rc = key_file_public(g->public_key, &w->key.type, w->key.public, err);
    if (rc == 0 && w->key.type != KEY_TYPE_P256 && w->key.use == KEY_USE_DECRYPT)
        return err_set(err, ERR_USAGE, "--public-key: this key has the type %s, and only a p256 key can decrypt",
                       key_type_name(w->key.type));

    o->key = w->key;
    o->read = read_public_half;
    if (rc != 0)
        return err_wrap(err, rc, "--public-key");
    return 0;
}

static int take_pins(const struct given *g, const struct loader *shelf, struct seal_order *o, struct work *w,
                     struct err *err)
{
    w->self = alloc_zeroed(1, sizeof(*w->self));
    o->pins = w->self->pins;
    return self_measure(shelf->config, o, &g->pcrs, w->self, err);
}

static int open_files(const struct given *g, const struct seal_order *o, struct work *w, struct err *err)
{
    w->is_checked = str_equal(g->in, "-");
    const bool is_stdin = w->is_checked || str_equal(g->in, VALUE_CHECK_UNCHECKED_STDIN);
    w->in = is_stdin ? STDIN_FILENO : open(g->in, O_RDONLY | O_CLOEXEC);
    if (w->in < 0)
        return err_set(err, ERR_NOT_FOUND, "--in %s: %s", g->in, strerror(errno));
    if (g->payload == NULL)
        return 0;

    struct stat st;
    char name[PAYLOAD_NAME_MAX], *path = w->made;
    payload_file_name(o->id, o->generation, name);
    bool folder = stat(g->payload, &st) == 0 && S_ISDIR(st.st_mode);
    int n = snprintf(path, PATH_MAX, "%s%s%s", g->payload, folder ? "/" : "", folder ? name : "");
    if (n < 0 || n >= PATH_MAX)
        return err_set(err, ERR_USAGE, "--payload: path too long");

    w->payload = fopen(path, "wxe");
    bool own = errno != ENOSPC && errno != EIO && errno != EROFS; /* the caller's to mend */
    if (w->payload == NULL)
        return err_set(err, own ? ERR_USAGE : ERR_IO, "--payload %s: %s", path, strerror(errno));
    return 0;
}

/* What is left of a sealing that failed would be in the way of the next one. */
static void remove_payload(const struct work *w)
{
    if (w->payload != NULL)
        (void)unlink(w->made);
}

static int close_files(struct work *w, struct err *err)
{
    if (w->in > STDIN_FILENO)
        close(w->in);
    if (w->payload == NULL)
        return 0;

    bool ok = fflush(w->payload) == 0 && fsync(fileno(w->payload)) == 0;
    ok = fclose(w->payload) == 0 && ok;
    if (!ok)
        return err_set(err, ERR_IO, "the payload cannot be written: %s", strerror(errno));
    return 0;
}

static int make_envelope(const struct given *g, struct loader *shelf, struct seal_stage *stages, struct seal_order *o,
                         struct work *w, struct buf *note, struct err *err)
{
    const struct user_key *owner = NULL;
    TRY(loader_key(shelf, &owner, err));
    o->owner = owner->signer;
    TRY(fill_order(g, shelf, o, w, err));
    TRY(offer_policy(g->policy, shelf, o, &o->policy, err));
    TRY(stage_options_parse(&g->stages, g->weakest, &o->policy->policy, stages, &o->stage_count, err));

    if (g->self)
        TRY(take_pins(g, shelf, o, w, err));
    if (g->use != NULL)
        TRY(take_key(g, o, w, err));
    else
        TRY(open_files(g, o, w, err));

    o->write = w->payload != NULL ? write_chunk : NULL;
    return seal(o, note, err);
}

static int seal_given(const struct given *g, struct loader *shelf, struct work *w, struct buf *note, struct err *err)
{
    struct seal_stage *stages = alloc_zeroed(STAGES_ALL_MAX, sizeof(*stages));
    struct attestation_source source = {.files = &g->attestations, .config = shelf->config, .remote = shelf->remote};
    struct seal_order o = {
        .stages = stages, .verifier = attestation_source_verifier(&source), .read = read_piece, .arg = w};
    int rc = make_envelope(g, shelf, stages, &o, w, note, err);

    struct err close_err = {0};
    int close_rc = close_files(w, &close_err);
    if (rc == 0 && close_rc != 0) {
        rc = close_rc;
        *err = close_err;
    }

    hex_encode(BYTES_OF(o.id), w->id);
    free(stages);
    free(w->self);
    return rc;
}

static int seal_out(const struct given *g)
{
    struct err err = {0};
    CLEANUP(buf_done) struct buf note;
    struct loader shelf = {0};
    struct work w = {.in = -1};
    buf_init(&note, NOTE_MAX);

    const char *config = g->config == NULL && g->documents.count > 0 ? NULL : cli_config(g->config);
    const struct loader_source source = {.config = config,
                                         .key = g->owner_key,
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .paths = g->documents.at,
                                         .path_count = g->documents.count};

    CLEANUP_POINTER(document_unref) struct document *named = NULL;
    int rc = loader_open(&source, &shelf, &err);
    if (rc == 0 && shelf.remote == NULL && g->earlier != NULL)
        rc = err_set(&err, ERR_USAGE, "--earlier needs a connection to the nodes");
    if (rc == 0)
        rc = seal_given(g, &shelf, &w, &note, &err);
    if (rc == 0 && shelf.remote != NULL)
        rc = own_removal_check_name(shelf.remote, w.team, "", g->allows_outage, &err);
    if (rc == 0 && shelf.remote != NULL)
        rc = earlier_check_note(shelf.remote, g->earlier, g->allows_outage, buf_view(&note), &named, &err);
    if (rc == 0 && g->out != NULL)
        rc = file_write(g->out, buf_view(&note), 0644, &err);

    const bool publishes = rc == 0 && shelf.remote != NULL;
    if (publishes) {
        rc = remote_publish_note(shelf.remote, buf_view(&note), &err);
        if (rc != 0)
            (void)err_wrap(&err, rc, "envelope %s", w.id);
    }
    if (rc == 0)
        rc = earlier_withdraw(shelf.remote, g->earlier, named, &err);
    loader_close(&shelf);

    int exit_code = EXIT_DONE;
    if (rc != 0)
        exit_code = cli_fail(&err, g->json);
    else if (g->out == NULL && !publishes)
        exit_code = cli_print(&note);

    if (exit_code != EXIT_DONE && !publishes) /* some node may have the envelope */
        remove_payload(&w);
    if (exit_code == EXIT_DONE)
        fprintf(stderr, "enfilade: sealed %senvelope %s, generation %llu (%s)\n", publishes ? "and published " : "",
                w.id, (unsigned long long)w.target.generation, w.target.effect);
    return exit_code;
}

static const char *misuse(const struct given *g)
{
    bool has_key = g->owner_key != NULL || loader_is_connected(cli_config(g->config), NULL);
    const bool has_input = g->in != NULL || g->use != NULL || g->public_key != NULL;
    if (g->operation == NULL || g->policy == NULL || !has_key || g->stages.count == 0 || !has_input)
        return "--operation, --policy, --stage, --owner-key and --in are needed";
    if (g->pcrs.count > 0 && !g->self)
        return "--pcr requires --self";

    if (g->use == NULL && g->public_key == NULL)
        return NULL;
    if (g->use == NULL || g->public_key == NULL || (!str_equal(g->use, "sign") && !str_equal(g->use, "decrypt")))
        return "a key needs --use sign or --use decrypt, and --public-key";
    if (g->in != NULL || g->payload != NULL || g->self)
        return "--use cannot be combined with --in, --payload or --self";
    return NULL;
}

static int run(void *arguments, struct operands, struct err *err)
{
    const struct given *g = arguments;
    if (misuse(g) != NULL)
        return err_set(err, ERR_USAGE, "seal: %s (see --help)", misuse(g));
    return seal_out(g);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct given, operation, "operation", "NAME", "The operation that opens the secret."),
    OPTION_TEXT(struct given, policy, "policy", "FILE", "The signed policy."),
    OPTION_LIST(struct given, stages, "stage", "NAME:NEED:N1,N2",
                "Give it once for each stage, in the policy's order. NEED of these nodes must agree."),
    OPTION_TEXT(struct given, weakest, "weakest", "TEMPLATE",
                "For a policy with templates: seal for this template and all after it. A --stage then applies to each "
                "template that has a stage NAME, with the template's NEED if that is higher. TEMPLATE/NAME applies to "
                "one template only."),
    OPTION_TEXT(struct given, owner_key, "owner-key", "KEY", "The key of an owner that the policy names."),
    OPTION_TEXT(
        struct given, in, "in", "FILE|-",
        "The secret. With -, one below 64 KiB is checked like the stdin of `secret put`. /dev/stdin takes any bytes."),
    OPTION_FLAG(struct given, self, "self",
                "Inside a workload: only its own measurement can open the secret, even if the policy allows others."),
    OPTION_LIST(struct given, pcrs, "pcr", "N",
                "With --self, pin this PCR in addition to those that the policy checks. Can be repeated."),
    OPTION_TEXT(struct given, use, "use", "sign|decrypt",
                "Seal access to a key in the last stage's token, which `enfilade-tokend key` has generated."),
    OPTION_TEXT(struct given, public_key, "public-key", "FILE",
                "With --use, in place of --in: the public key that `enfilade-tokend key` printed."),
    OPTION_TEXT(struct given, out, "out", "FILE", "Where to write the envelope, a signed note (default: stdout)."),
    OPTION_TEXT(struct given, payload, "payload", "FILE|DIR",
                "Store the payload separately, which is required above 255 KiB. In a directory it gets the name that "
                "clients look for, ID-GENERATION.payload."),
    OPTION_FLAG(struct given, is_new, "new", "Add a secret with a random id."),
    OPTION_TEXT(struct given, replaces, "replaces", "FILE",
                "Replace the secret in this envelope, using its id and the next generation."),
    EARLIER_ROW(struct given, earlier),
    OPTION_TEXT(struct given, id, "id", "HEX",
                "The envelope's id, 16 bytes. Without --new, --replaces or --id, it is the id of the entry in "
                "client.yaml that has the operation's name, or else random for generation 1."),
    OPTION_TEXT(struct given, generation, "generation", "N",
                "A new payload under the same id needs a higher generation (default: 1)."),
    OPTION_TEXT(struct given, expires, "expires", "SPAN", "How long the envelope can be opened (default: 365d)."),
    OPTION_LIST(struct given, documents, "documents", "FILE",
                "In place of --config, once for each document: the root first, then the roster and status."),
    OPTION_FLAG(struct given, allows_outage, "allow-outage",
                "Publish even if a present reader could not open it, or if a pending change removes your key."),
    ATTESTATION_ROW(struct given, attestations),
    LOADER_OFFLINE_ROW(struct given, is_offline),
    OPTION_CONFIG(struct given, config),
    OPTION_JSON(struct given, json),
};

static const char description[] =
    "The secret is sealed to the nodes of its stages, which do not have to be online. The command prints the id, and "
    "which secret it replaces, on stderr.\n"
    "\n"
    "With a connected configuration, the envelope is published to the nodes instead of being printed. The default "
    "--owner-key is then your own key, and --policy may be the name of an active policy.\n"
    "\n"
    "--self pins the measurement at every stage that requires one. The policy must allow that measurement too. A pin "
    "keeps the secret confidential, but the owner can still replace it. To carry such a secret across an update, have "
    "the old image open it and seal it without --self, have the new image seal it with --self, and withdraw the "
    "version in between.";
static const char exit_codes[] = "0 done, 1 internal, 2 usage, or it is unclear which secret is meant, 3 the policy "
                                 "does not allow the envelope, 4 unavailable, 5 integrity.";

const struct command command_seal = {
    COMMAND_OPTIONS(struct given, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade seal --operation unlock --policy policy.note --owner-key owner.pem \\\n"
               "    --stage gate:1:n1 --stage vault:2:n2,n3,n4 --new --in password --out password.note",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
