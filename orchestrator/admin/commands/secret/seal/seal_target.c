/* seal_target: derives the id and generation of a new envelope from the options, the configuration and the
 * documents. */
#include "orchestrator/admin/commands/secret/seal/seal_target.h"
#include "common/base/cleanup.h"
#include "common/base/rng.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define CANDIDATES_SHOWN_MAX 3

struct search { /* a search through the local envelopes */
    const struct seal_request *request;
    const struct client_config *config; /* or NULL */
    const uint8_t *id;                  /* NULL: every secret of this owner and operation */
    uint64_t generation;                /* the highest that was found */
    size_t count;
    char candidates[CANDIDATES_SHOWN_MAX * 128];
};

/* The workload's name for this id, or NULL. */
static const char *name_of(const struct client_config *c, const uint8_t id[ENVELOPE_ID_LEN])
{
    for (size_t i = 0; c != NULL && i < c->operation_count; i++)
        if (memcmp(c->operations[i].envelope, id, ENVELOPE_ID_LEN) == 0)
            return config_secret_name(&c->operations[i]);
    return NULL;
}

static void add_candidate(struct search *s, const uint8_t id[ENVELOPE_ID_LEN], const char *name)
{
    size_t used = strlen(s->candidates);
    if (s->count++ < CANDIDATES_SHOWN_MAX)
        (void)snprintf(
            s->candidates + used, sizeof(s->candidates) - used, "%s%s%s%s%s",
            used > 0 ? ", " : ". Secrets of this operation here: ", hex_text(BYTES(id, ENVELOPE_ID_LEN)).text,
            name != NULL ? " (" : "", name != NULL ? name : "", name != NULL ? ")" : "");
}

static bool is_wanted(void *arg, const struct envelope_header *c)
{
    const struct search *s = arg;
    return memcmp(c->owner, s->request->owner, ED25519_PUBLIC_LEN) == 0 &&
           (s->id == NULL || memcmp(c->id, s->id, ENVELOPE_ID_LEN) == 0);
}

static int on_envelope(void *arg, const struct indexed_envelope *found, struct err *)
{
    struct search *s = arg;
    const struct envelope *e = &found->document->envelope;
    if (s->id != NULL)
        s->generation = e->generation;
    else if (str_equal(e->operation, s->request->operation) && name_of(s->config, e->id) == NULL)
        add_candidate(s, e->id, NULL);
    return 0;
}

/* The directory is also read without verification, because an owner's directory may lack the policies of its
 * envelopes. This is safe, since a match can only lead to a refusal. */
static int search_envelopes(struct search *s, const struct loader *documents, struct err *err)
{
    CLEANUP(envelope_index_done) struct envelope_index envelopes = {.is_quiet = true};
    TRY(envelope_index_add(&envelopes, documents,
                           ENVELOPE_INDEX_SHELF | ENVELOPE_INDEX_DIRECTORY | ENVELOPE_INDEX_STRICT, err));
    return envelope_index_each(&envelopes, NULL, is_wanted, on_envelope, s, err);
}

static int refuse_unnamed(const struct seal_request *r, const struct loader *documents, struct err *err)
{
    const struct client_config *c = documents->config;
    struct search s = {.request = r, .config = c};
    for (size_t i = 0; c != NULL && i < c->operation_count; i++)
        if (str_equal(c->operations[i].name, r->operation))
            add_candidate(&s, c->operations[i].envelope, config_secret_name(&c->operations[i]));

    TRY(search_envelopes(&s, documents, err));
    return err_set(err, ERR_USAGE,
                   "--generation %s replaces a secret, but no option identifies it: give --replaces with its envelope, "
                   "or --id with the `envelope` of the workloads' client.yaml%s%s",
                   r->generation, s.candidates, s.count > CANDIDATES_SHOWN_MAX ? " and more" : "");
}

static int from_config(const struct seal_request *r, const struct loader *documents,
                       const struct client_operation *entry, struct seal_target *t, struct err *err)
{
    struct search s = {.request = r, .config = documents->config, .id = entry->envelope};
    memcpy(t->id, entry->envelope, sizeof(t->id));
    TRY(search_envelopes(&s, documents, err));

    if (s.generation < t->generation)
        return 0;
    return err_set(err, ERR_USAGE,
                   "the secret '%s' of the configuration exists already, at generation %" PRIu64
                   ". To add another secret, give --new. To replace this one, give --generation %" PRIu64,
                   entry->name, s.generation, s.generation + 1);
}

static int follow(const struct seal_request *r, const struct document *old, struct seal_target *t, struct err *err)
{
    const struct envelope *e = &old->envelope;
    if (old->type != DOCUMENT_ENVELOPE)
        return err_set(err, ERR_USAGE, "this is a %s, not an envelope", document_type_name(old->type));
    if (memcmp(e->owner, r->owner, ED25519_PUBLIC_LEN) != 0)
        return err_set(err, ERR_USAGE, "it has another owner than --owner-key, so workloads would keep it");
    if (!str_equal(e->operation, r->operation))
        return err_set(err, ERR_USAGE, "its operation is '%s', not '%s'", e->operation, r->operation);

    if (r->generation == NULL)
        t->generation = e->generation + 1;
    if (t->generation <= e->generation)
        return err_set(err, ERR_USAGE, "it has generation %" PRIu64 ", and --generation must be higher", e->generation);

    memcpy(t->id, e->id, sizeof(t->id));
    memcpy(t->secret_name, e->secret_name, sizeof(t->secret_name));
    return 0;
}

static int from_envelope(const struct seal_request *r, const struct loader *documents, struct seal_target *t,
                         struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    CLEANUP_POINTER(document_unref) struct document *old = NULL;
    int rc = cli_read_typed(r->replaces, &file, &old, err);
    if (rc == 0)
        rc = follow(r, old, t, err);

    struct search s = {.request = r, .config = documents->config, .id = t->id};
    if (rc == 0)
        rc = search_envelopes(&s, documents, err);
    if (rc == 0 && s.generation >= t->generation)
        rc = err_set(err, ERR_USAGE, "generation %" PRIu64 " exists already; add --generation %" PRIu64, s.generation,
                     s.generation + 1);
    if (rc != 0)
        return err_wrap(err, rc, "--replaces %s", r->replaces);
    return 0;
}

/* That file may be the only copy of the other secret. */
static int check_out(const struct seal_request *r, const struct seal_target *t, struct err *err)
{
    struct stat st;
    if (r->out == NULL || stat(r->out, &st) != 0 || !S_ISREG(st.st_mode))
        return 0;

    CLEANUP(buf_done) struct buf file = {.p = NULL};
    struct document_claim claim;
    bool is_another = file_read(r->out, NOTE_MAX, &file, NULL) == 0 &&
                      document_peek(buf_view(&file), &claim, NULL) == 0 && claim.type == DOCUMENT_ENVELOPE &&
                      !str_equal(claim.name, hex_text(BYTES_OF(t->id)).text);

    if (is_another)
        return err_set(
            err, ERR_USAGE,
            "--out %s holds another secret, envelope %s. Name another file, or replace that secret with --replaces",
            r->out, claim.name);
    return 0;
}

/* This text ends the line from which scripts read the id, so it must not contain a second id. */
static void describe(const struct seal_request *r, const struct loader *documents, struct seal_target *t)
{
    const struct document *held = shelf_find_envelope(documents->shelf, r->owner, t->id);
    const char *name = name_of(documents->config, t->id);
    char secret[SECRET_NAME_MAX + 64] = "the secret with this id";
    if (name != NULL)
        (void)snprintf(secret, sizeof(secret), "the secret '%s' of the configuration", name);

    if (t->secret_name[0] != '\0' && (held == NULL || held->version < t->generation))
        (void)snprintf(t->effect, sizeof(t->effect),
                       "it replaces the secret '%s'; warning: its number is not reserved, so do not use `enfilade "
                       "secret put` for it until this is published",
                       t->secret_name);
    else if (held != NULL && held->version >= t->generation)
        (void)snprintf(t->effect, sizeof(t->effect),
                       "warning: it replaces nothing: %s is at generation %" PRIu64 " already", secret, held->version);
    else if (t->generation == 1 && name != NULL)
        (void)snprintf(t->effect, sizeof(t->effect), "it is the first value of %s", secret);
    else if (t->generation == 1)
        (void)snprintf(t->effect, sizeof(t->effect), "it is a new secret and replaces none");
    else if (held != NULL || name != NULL || r->replaces != NULL)
        (void)snprintf(t->effect, sizeof(t->effect), "it replaces %s", secret);
    else
        (void)snprintf(t->effect, sizeof(t->effect),
                       "warning: no earlier generation was found; it replaces a secret only if the workloads' "
                       "client.yaml has this id");
}

int seal_target_find(const struct seal_request *r, const struct loader *documents, struct seal_target *ret,
                     struct err *err)
{
    const struct client_operation *entry =
        documents->config != NULL ? config_operation(documents->config, r->operation) : NULL;
    struct seal_target t = {.generation = 1};
    if ((r->id != NULL) + (r->replaces != NULL) + r->is_new > 1)
        return err_set(err, ERR_USAGE, "give only one of --id, --replaces and --new");
    if (r->generation != NULL)
        TRY(cli_value(text_u64(r->generation, "--generation", 1, UINT64_MAX, &t.generation, err), err));
    if (r->is_new && t.generation > 1)
        return err_set(err, ERR_USAGE, "--new: a new secret begins with generation 1");

    struct rng rng = rng_system();
    if (r->id != NULL)
        TRY(cli_value(text_hex(r->id, "--id", t.id, sizeof(t.id), err), err));
    else if (r->replaces != NULL)
        TRY(from_envelope(r, documents, &t, err));
    else if (entry != NULL && !r->is_new)
        TRY(from_config(r, documents, entry, &t, err));
    else if (t.generation > 1)
        return refuse_unnamed(r, documents, err);
    else
        TRY(rng.fill(rng.arg, t.id, sizeof(t.id)));

    TRY(check_out(r, &t, err));
    describe(r, documents, &t);
    *ret = t;
    return 0;
}
