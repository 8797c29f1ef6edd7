/* seal: enfilade seal: a secret into a signed envelope. */
#include "orchestrator/seal/seal.h"
#include "common/crypto/key_file.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/seal/seal_target.h"
#include "orchestrator/admin/seal/self_measure.h"
#include "orchestrator/admin/seal/stage_options.h"
#include "orchestrator/seal/payload_file.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char help[] =
    "enfilade seal: seal a secret to the nodes of its stages; no node need be online\n"
    "\n"
    "  --operation NAME          the operation that opens it\n"
    "  --policy FILE             the signed policy\n"
    "  --stage NAME:NEED:N1,N2…  once per stage, in the policy's order: NEED of these nodes must agree\n"
    "  --weakest TEMPLATE        under a policy with templates: seal for this one and all after it. A --stage then\n"
    "                            serves each template that has a stage NAME, with the NEED of the template where that "
    "is\n"
    "                            higher; TEMPLATE/NAME serves that one alone\n"
    "  --owner-key FILE          Ed25519 key (PEM) of an owner that the policy names\n"
    "  --in FILE|-               the secret\n"
    "  --self                    inside a workload: only its own measurement opens it again, whatever else the policy\n"
    "                            allows\n"
    "  --pcr N                   with --self: pin this PCR beside those that the policy reads (several times)\n"
    "  --use sign|decrypt        no secret, but a key in the token of the last stage: `enfilade-tokend key` makes it\n"
    "  --public-key FILE         with --use, in place of --in: what that command has printed\n"
    "  --out FILE                the envelope (a signed note); printed on stdout when absent\n"
    "  --payload FILE|DIR        detach the payload: needed above 255 KiB. In a folder it gets the name that clients "
    "look\n"
    "                            for, ID-GENERATION.payload\n"
    "  --new                     add a secret: it gets a random id\n"
    "  --replaces FILE           replace the secret in this envelope: it gets that id and the next generation\n"
    "  --id HEX                  the envelope's id, 16 bytes. Without any of these three: the id of the entry in\n"
    "                            client.yaml that has the operation's name, else a random one for generation 1\n"
    "  --generation N            default 1; a new payload under the same id needs a higher one\n"
    "  --expires SPAN            default 365d\n"
    "  --config FILE             client.yaml, for root, roster and status; or instead of it\n"
    "  --documents FILE          once per document: root first, then roster, status\n"
    "  --json                    errors as JSON\n"
    "\n"
    "Prints on stderr the id and which secret it replaces. Exit codes: 0 done, 2 usage (also when it is not clear "
    "which\n"
    "secret is meant), 3 the policy does not admit it.\n";

struct work { /* files of one sealing */
    int in;
    bool begun; /* there is a secret */
    FILE *payload;
    char made[PATH_MAX]; /* the payload's path, once there is a file of ours */
    char id[2 * ENVELOPE_ID_LEN + 1];
    struct seal_target target;
    struct envelope_key key;
    struct self_pins *self;
};

static int read_piece(void *arg, struct secret *room, size_t *ret_len, struct err *err)
{
    struct work *w = arg;
    size_t len = 0;
    while (len < secret_len(room)) {
        ssize_t n = read(w->in, secret_write(room) + len, secret_len(room) - len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_set(err, errno == EISDIR ? ERR_USAGE : ERR_IO, "--in: the secret cannot be read: %s",
                           strerror(errno));
        if (n == 0)
            break;
        len += (size_t)n;
    }
    if (!w->begun && len == 0) /* whoever opened it would go on with nothing */
        return err_set(err, ERR_USAGE, "--in: it is empty: there is no secret to seal");
    w->begun = true;
    *ret_len = len;
    return 0;
}

/* What the envelope of a key opens to. */
static int read_public_half(void *arg, struct secret *room, size_t *ret_len, struct err *err)
{
    const struct work *w = arg;
    (void)err;
    ec_point_spki(w->key.public, secret_write(room));
    *ret_len = EC_SPKI_LEN;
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
    const char *use, *public_key, *replaces;
    struct cli_list stages, documents, pcrs;
    bool json, self, is_new;
};

static int fill_order(const struct given *g, struct loader *shelf, struct seal_order *o, struct work *w,
                      struct err *err)
{
    uint64_t span_ms;
    struct seal_request request = {.operation = g->operation,
                                   .id = g->id,
                                   .generation = g->generation,
                                   .replaces = g->replaces,
                                   .out = g->out,
                                   .is_new = g->is_new};
    ed25519_key_public(o->owner, request.owner);
    TRY(seal_target_find(&request, shelf, &w->target, err));
    o->operation = g->operation;
    o->generation = w->target.generation;
    memcpy(o->id, w->target.id, sizeof(o->id));
    TRY(cli_span(g->expires != NULL ? g->expires : "365d", "expires", &span_ms, err));
    o->issued_ms = cli_now_s_ms();
    o->expires_ms = o->issued_ms + span_ms;
    o->roster = shelf_find(shelf->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    o->status = shelf_find(shelf->shelf, DOCUMENT_STATUS, BYTES_NONE);
    return o->roster != NULL ? 0 : err_set(err, ERR_DOCUMENTS, "no roster among the documents");
}

static int offer_policy(const char *path, struct loader *shelf, const struct document **ret, struct err *err)
{
    struct buf note;
    enum shelf_outcome outcome;
    int rc = cli_read_note(path, &note, err);
    if (rc == 0)
        rc = shelf_offer(shelf->shelf, buf_view(&note), path, now_ms(), &outcome, ret, err);
    buf_done(&note);
    if (rc == 0 && (*ret)->type != DOCUMENT_POLICY)
        rc = err_set(err, ERR_USAGE, "%s is not a policy", path);
    return rc != 0 ? err_wrap(err, rc, "--policy") : 0;
}

static int take_key(const struct given *g, struct seal_order *o, struct work *w, struct err *err)
{
    w->key.use = strcmp(g->use, "sign") == 0 ? KEY_USE_SIGN : KEY_USE_DECRYPT;
    int rc = key_file_public(g->public_key, w->key.public, err);
    o->key = w->key;
    o->read = read_public_half;
    return rc != 0 ? err_wrap(err, rc, "--public-key") : 0;
}

static int take_pins(const struct given *g, const struct loader *shelf, struct seal_order *o, struct work *w,
                     struct err *err)
{
    w->self = calloc(1, sizeof(*w->self));
    if (w->self == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    o->pins = w->self->pins;
    return self_measure(shelf->config, o, &g->pcrs, w->self, err);
}

static int open_files(const struct given *g, const struct seal_order *o, struct work *w, struct err *err)
{
    struct stat st;
    char name[PAYLOAD_NAME_MAX], *path = w->made;
    w->in = strcmp(g->in, "-") == 0 ? STDIN_FILENO : open(g->in, O_RDONLY | O_CLOEXEC);
    if (w->in < 0)
        return err_set(err, ERR_NOT_FOUND, "--in %s: %s", g->in, strerror(errno));
    if (g->payload == NULL)
        return 0;
    payload_file_name(o->id, o->generation, name);
    bool folder = stat(g->payload, &st) == 0 && S_ISDIR(st.st_mode);
    int n = snprintf(path, PATH_MAX, "%s%s%s", g->payload, folder ? "/" : "", folder ? name : "");
    if (n < 0 || n >= PATH_MAX)
        return err_set(err, ERR_USAGE, "--payload: path too long");
    w->payload = fopen(path, "wxe");
    bool own = errno != ENOSPC && errno != EIO && errno != EROFS; /* the caller's to mend */
    return w->payload != NULL ? 0 : err_set(err, own ? ERR_USAGE : ERR_IO, "--payload %s: %s", path, strerror(errno));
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
    return ok ? 0 : err_set(err, ERR_IO, "the payload cannot be written: %s", strerror(errno));
}

static int seal_given(const struct given *g, struct loader *shelf, struct work *w, struct buf *note, struct err *err)
{
    struct seal_stage *stages = calloc(STAGES_ALL_MAX, sizeof(*stages));
    struct ed25519_key *owner = NULL;
    struct seal_order o = {.stages = stages, .read = read_piece, .arg = w};
    int rc = stages != NULL ? ed25519_key_load(g->owner_key, &owner, err) : err_set(err, ERR_NOMEM, "out of memory");
    o.owner = owner;
    if (rc == 0)
        rc = fill_order(g, shelf, &o, w, err);
    if (rc == 0)
        rc = offer_policy(g->policy, shelf, &o.policy, err);
    if (rc == 0)
        rc = stage_options_parse(&g->stages, g->weakest, &o.policy->policy, stages, &o.stage_count, err);
    if (rc == 0 && g->self)
        rc = take_pins(g, shelf, &o, w, err);
    if (rc == 0)
        rc = g->use != NULL ? take_key(g, &o, w, err) : open_files(g, &o, w, err);
    o.write = w->payload != NULL ? write_chunk : NULL;
    if (rc == 0)
        rc = seal(&o, note, err);
    if (rc == 0 && seal_warning(&o) != NULL)
        (void)fprintf(stderr, "enfilade: warning: %s\n", seal_warning(&o));
    struct err close_err = {0};
    int close_rc = close_files(w, &close_err);
    if (rc == 0 && close_rc != 0) {
        rc = close_rc;
        *err = close_err;
    }
    hex_encode(BYTES_OF(o.id), w->id);
    ed25519_key_free(owner);
    free(stages);
    free(w->self);
    return rc;
}

static int seal_out(const struct given *g)
{
    struct err err = {0};
    struct buf note;
    struct loader shelf = {0};
    struct work w = {.in = -1};
    buf_init(&note, NOTE_MAX);
    const char *config = g->config == NULL && g->documents.count > 0 ? NULL : cli_config(g->config);
    const struct loader_source source = {.config = config, .paths = g->documents.at, .path_count = g->documents.count};
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = loader_open(&source, &shelf, &err);
    if (rc == 0)
        rc = seal_given(g, &shelf, &w, &note, &err);
    if (rc == 0 && g->out != NULL)
        rc = file_write(g->out, buf_view(&note), 0644, &err);
    loader_close(&shelf);
    int exit_code = rc != 0 ? cli_fail(&err, g->json) : g->out == NULL ? cli_print(&note) : EXIT_DONE;
    buf_done(&note);
    if (exit_code != EXIT_DONE)
        remove_payload(&w);
    else
        fprintf(stderr, "enfilade: sealed envelope %s, generation %llu (%s)\n", w.id,
                (unsigned long long)w.target.generation, w.target.effect);
    return exit_code;
}

static const char *misuse(const struct given *g)
{
    if (g->operation == NULL || g->policy == NULL || g->owner_key == NULL || g->stages.count == 0 ||
        (g->in == NULL && g->use == NULL && g->public_key == NULL))
        return "--operation, --policy, --stage, --owner-key and --in are needed";
    if (g->pcrs.count > 0 && !g->self)
        return "--pcr goes with --self";
    if (g->use == NULL && g->public_key == NULL)
        return NULL;
    if (g->use == NULL || g->public_key == NULL || (strcmp(g->use, "sign") != 0 && strcmp(g->use, "decrypt") != 0))
        return "a key needs --use sign or --use decrypt, and --public-key";
    return g->in != NULL || g->payload != NULL || g->self ? "a key has no --in, --payload or --self" : NULL;
}

int verb_seal(int argc, char **argv)
{
    struct given g = {0};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {{"operation", .value = &g.operation},
                                         {"policy", .value = &g.policy},
                                         {"stage", .list = &g.stages},
                                         {"weakest", .value = &g.weakest},
                                         {"owner-key", .value = &g.owner_key},
                                         {"in", .value = &g.in},
                                         {"self", .flag = &g.self},
                                         {"pcr", .list = &g.pcrs},
                                         {"use", .value = &g.use},
                                         {"public-key", .value = &g.public_key},
                                         {"out", .value = &g.out},
                                         {"payload", .value = &g.payload},
                                         {"id", .value = &g.id},
                                         {"new", .flag = &g.is_new},
                                         {"replaces", .value = &g.replaces},
                                         {"generation", .value = &g.generation},
                                         {"expires", .value = &g.expires},
                                         {"config", .value = &g.config},
                                         {"documents", .list = &g.documents},
                                         {"json", .flag = &g.json}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count > 0)
        return cli_usage("seal: '%s' is no option", words.at[0]);
    if (misuse(&g) != NULL)
        return cli_usage("seal: %s", misuse(&g));
    return seal_out(&g);
}
