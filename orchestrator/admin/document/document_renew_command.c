/* document_renew_command: enfilade document renew: the next version of a signed document, or of all that a test network
 * has. */
#include "common/base/clock.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/document/ceremony.h"
#include "orchestrator/admin/document/desk.h"
#include "orchestrator/admin/document/renew_envelopes.h"
#include "orchestrator/admin/document/signing.h"
#include "orchestrator/admin/envelope_index.h"
#include "orchestrator/admin/network_precheck.h"
#include "orchestrator/base/words.h"
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

int document_renew(int argc, char **argv);

static const char help[] =
    "enfilade document renew FILE --key FILE ...: the same document again, with the next version and new dates\n"
    "\n"
    "  --key FILE        a key of who must sign it, several times; --name NAME for each, if its name is not to be the\n"
    "                    root document's. A root needs its role's threshold, a policy each owner too: what is sealed\n"
    "                    under an older version opens only under one that its owner signed\n"
    "  --expires SPAN    default: as long as before\n"
    "  --out FILE        default: FILE itself, once nobody's signature is missing; for a root, which configurations\n"
    "                    pin, root-VERSION.note beside it. With --out what is signed so far is written, for the\n"
    "                    others to add theirs by `enfilade document sign`\n"
    "  --config FILE     client.yaml, when FILE does not lie among the network's documents: they judge it\n"
    "or\n"
    "  --network DIR     of a network made by `network init`: renews and publishes all that is past half of its time,\n"
    "                    the status, and config/envelopes. DIR has all keys. Running nodes take it by themselves\n"
    "\n"
    "An envelope keeps generation and secret; only its dates move. A version is in force when a status names it:\n"
    "`enfilade document status` makes the next one. Renew at half time, and there is as much left for delays.\n";

struct given {
    const char *file, *network, *out, *config, *expires;
    struct cli_list keys, names;
    uint64_t span_ms;
};

static void say(const struct document *d, const char *path)
{
    char time[CLOCK_TEXT_LEN + 1];
    clock_text(d->expires_ms, time);
    fprintf(stderr, "enfilade: %s%s%s: %s %llu, until %s\n", document_type_name(d->type), d->name[0] != '\0' ? " " : "",
            d->name, d->type == DOCUMENT_ENVELOPE ? "generation" : "version", (unsigned long long)d->version, time);
    if (path != NULL)
        fprintf(stderr, "enfilade: it is in %s\n", path);
}

/* ---- one document */

struct desk {              /* what judges the file */
    char folder[PATH_MAX]; /* where it lies */
    struct cli_shelf config;
    struct shelf *own, *shelf; /* own: without --config */
    struct folder found;
    const struct folder_file *file;
};

static void desk_close(struct desk *k)
{
    folder_done(&k->found);
    shelf_free(k->own);
    cli_shelf_close(&k->config);
}

struct sifting {
    struct desk *desk;
    struct err *err;
};

/* Envelopes that do not even mention the file's id cannot be its rivals, and there may be any number of them. */
static int add_unless_other(void *arg, const char *path, struct bytes text, const struct err *unread)
{
    const struct sifting *s = arg;
    const char *id = s->desk->file->claim.name;
    if (unread == NULL && envelope_index_accepts(text) && memmem(text.p, text.len, id, strlen(id)) == NULL)
        return 0;
    return folder_add(&s->desk->found, path, s->err);
}

/* What judges those of a folder `envelopes` lies one folder up. */
static int read_around_envelope(struct desk *k, struct err *err)
{
    char real[PATH_MAX], above[PATH_MAX + 4];
    struct sifting s = {k, err};
    TRY(folder_each(k->folder, add_unless_other, &s, err));
    (void)snprintf(above, sizeof(above), "%s/..", k->folder);
    if (realpath(k->folder, real) != NULL && strcmp(strrchr(real, '/'), "/envelopes") == 0)
        TRY(folder_each(above, add_unless_other, &s, err));
    folder_sort(&k->found);
    return 0;
}

/* The folder where the file lies, and client.yaml's documents. */
static int desk_open(const struct given *g, struct desk *k, struct err *err)
{
    const char *slash = strrchr(g->file, '/');
    struct err left;
    snprintf(k->folder, sizeof(k->folder), "%.*s", slash == NULL || slash == g->file ? 1 : (int)(slash - g->file),
             slash == NULL ? "." : g->file);
    TRY(folder_add(&k->found, g->file, err));
    k->file = k->found.at[0];
    TRY(k->file->claim.type == DOCUMENT_ENVELOPE ? read_around_envelope(k, err)
                                                 : folder_read(k->folder, &k->found, err));
    if (g->config != NULL) {
        TRY(cli_shelf_open(g->config, NULL, &k->config, err));
        k->shelf = k->config.shelf;
    } else {
        TRY(shelf_new(k->file->claim.network, NULL, &k->own));
        k->shelf = k->own;
    }
    TRY(desk_put(k->shelf, &k->found, DOCUMENT_NONE, &left, err)); /* others than the file may lie there as they are */
    return shelf_find(k->shelf, DOCUMENT_ROOT, BYTES_NONE) != NULL
               ? 0
               : err_set(err, ERR_USAGE, "no root document lies beside %s: name a client.yaml with --config", g->file);
}

struct search {
    struct bytes note;
    const char *source;
    struct document *found;
};

static void open_by(void *arg, struct document *root)
{
    struct search *q = arg;
    if (q->found == NULL && root->type == DOCUMENT_ROOT &&
        document_open(q->note, (struct document_trust){.root = root}, q->source, &q->found, NULL) != 0)
        q->found = NULL;
}

/* The file as it was signed: by who holds the role now, or did before a root gave it to others. */
static int open_file(const struct desk *k, struct document **ret, struct err *err)
{
    struct search q = {.note = buf_view(&k->file->note), .source = k->file->path};
    struct bytes text;
    uint8_t hash[HASH_LEN];
    TRY(note_text(q.note, &text, err));
    sha256(text, hash);
    struct document *held = shelf_find_hash(k->shelf, k->file->claim.type, hash);
    if (held != NULL)
        q.found = document_ref(held);
    else if (k->file->claim.type != DOCUMENT_ENVELOPE)
        shelf_each(k->shelf, open_by, &q);
    *ret = q.found;
    if (q.found != NULL)
        return 0;
    enum shelf_outcome outcome;
    const struct document *none = NULL;
    int rc = shelf_restore(k->shelf, q.note, q.source, &outcome, &none, err); /* says why it is not there */
    return rc != 0 ? rc : err_set(err, ERR_STALE, "%s: a newer version is there: renew that one", q.source);
}

/* Where it goes when nobody said so. */
static int default_out(const struct given *g, const struct document *d, char ret[PATH_MAX], struct err *err)
{
    const char *slash = strrchr(g->file, '/');
    int folder = slash != NULL ? (int)(slash - g->file) + 1 : 0;
    int n = d->type == DOCUMENT_ROOT
                ? snprintf(ret, PATH_MAX, "%.*sroot-%llu.note", folder, g->file, (unsigned long long)d->version + 1)
                : snprintf(ret, PATH_MAX, "%s", g->file);
    return n > 0 && n < PATH_MAX ? 0 : err_set(err, ERR_USAGE, "%s: path too long", g->file);
}

static int write_next(const struct given *g, struct desk *k, const struct document *d, struct bytes note,
                      const struct buf *missing, struct err *err)
{
    char out[PATH_MAX];
    const struct document *next;
    enum shelf_outcome outcome;
    TRY(default_out(g, d, out, err));
    if (g->out != NULL)
        words_copy(out, sizeof(out), g->out);
    if (missing->len > 0 && g->out == NULL)
        return err_set(
            err, ERR_USAGE,
            "%s stays as it is: the next version needs the signature of %.*s too. Give their --key as well, or "
            "collect what is signed so far with --out",
            g->file, (int)missing->len, (const char *)missing->p);
    TRY(desk_carry_parts(k->shelf, note, g->file, out, err));
    if (missing->len > 0) {
        fprintf(stderr, "enfilade: %s still needs the signature of %.*s: `enfilade document sign` adds it\n", out,
                (int)missing->len, (const char *)missing->p);
        return file_write(out, note, 0644, err);
    }
    TRY(shelf_offer(k->shelf, note, out, now_ms(), &outcome, &next, err));
    if (g->out == NULL)
        TRY(desk_keep_step(k->shelf, d->type, k->folder, err));
    TRY(file_write(out, note, 0644, err));
    say(next, out);
    return 0;
}

static int renew_opened(const struct given *g, struct desk *k, const struct document *d, struct err *err)
{
    struct required_signers who;
    struct buf note, missing;
    TRY(next_version_signers(k->shelf, d, &who, err));
    TRY(next_version_text(k->shelf, d, now_ms(), g->span_ms, &note, err));
    int rc = network_precheck_text(buf_view(&note), now_ms(), err);
    if (rc == 0)
        rc = signing_add_all(&note, &g->keys, &g->names, &who, err);
    if (rc == 0)
        rc = next_version_missing_signers(&who, buf_view(&note), &missing, err);
    if (rc == 0) {
        rc = write_next(g, k, d, buf_view(&note), &missing, err);
        buf_done(&missing);
    }
    buf_done(&note);
    return rc;
}

static int renew_file(const struct given *g, struct err *err)
{
    struct desk k = {.own = NULL};
    struct document *d = NULL;
    int rc = desk_open(g, &k, err);
    if (rc == 0)
        rc = open_file(&k, &d, err);
    if (rc == 0)
        rc = renew_opened(g, &k, d, err);
    document_unref(d);
    desk_close(&k);
    return rc;
}

/* ---- a test network */

#define DUE_MAX (SHELF_POLICIES_MAX + SHELF_ENVELOPES_MAX + 3)
#define ROLES_MAX 64

struct due {
    struct document *at[DUE_MAX];
    size_t count;
};

static void add_due(void *arg, struct document *d)
{
    struct due *due = arg;
    if (due->count < DUE_MAX)
        due->at[due->count++] = document_ref(d);
}

struct roles {
    char name[ROLES_MAX][NOTE_NAME_MAX + 1];
    const char *at[ROLES_MAX];
    size_t count;
};

/* Up to `need` of these keys, as far as DIR has them. */
static void add_roles(const struct ceremony *c, const struct note_key *keys, size_t count, size_t need, struct roles *r)
{
    for (size_t i = 0; i < count && need > 0 && r->count < ROLES_MAX; i++)
        if (ceremony_role(c, &keys[i], r->name[r->count])) {
            r->at[r->count] = r->name[r->count];
            r->count++;
            need--;
        }
}

/* The root role signs inventories too, as ceremony_inventory has it. */
static int renew_one(struct ceremony *c, const struct document *d, struct roles *r, struct err *err)
{
    struct required_signers who;
    struct buf text;
    const struct role_keys *root = &shelf_find(c->shelf, DOCUMENT_ROOT, BYTES_NONE)->root.role[ROLE_ROOT];
    TRY(next_version_signers(c->shelf, d, &who, err));
    r->count = 0;
    add_roles(c, who.keys, who.count, who.need, r);
    add_roles(c, who.owners, who.owner_count, who.owner_count, r);
    if (d->type == DOCUMENT_INVENTORY)
        add_roles(c, root->keys, root->count, root->threshold, r);
    TRY(next_version_text(c->shelf, d, now_ms(), 0, &text, err));
    int rc = network_precheck_text(buf_view(&text), now_ms(), err);
    if (rc == 0)
        rc = ceremony_issue(c, buf_view(&text), r->at, r->count, err);
    buf_done(&text);
    if (rc == 0)
        say(shelf_find(c->shelf, d->type, bytes_str(d->name)), NULL);
    return rc;
}

static int renew_due(struct ceremony *c, struct err *err)
{
    struct due *due = calloc(1, sizeof(*due));
    struct roles *roles = calloc(1, sizeof(*roles));
    int rc = due != NULL && roles != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0)
        next_version_each_due(c->shelf, now_ms(), add_due, due);
    for (size_t i = 0; due != NULL && i < due->count; i++) {
        if (rc == 0)
            rc = renew_one(c, due->at[i], roles, err);
        document_unref(due->at[i]);
    }
    free(due);
    free(roles);
    return rc;
}

static int renew_the_bulk(const struct ceremony *c, struct err *err)
{
    char documents[PATH_MAX], keys[PATH_MAX];
    struct keyring ring;
    struct renew_envelopes_counts counts;
    TRY(ceremony_path(c, documents, err, "config"));
    TRY(ceremony_path(c, keys, err, "keys"));
    if (!renew_envelopes_exist(documents))
        return 0;
    TRY(keyring_open(keys, &ring, err));
    (void)flock(dirfd(c->lock), LOCK_UN);
    int rc = renew_envelopes(c->shelf, documents, &ring, now_ms(), &counts, err);
    keyring_close(&ring);
    if (rc == 0 && counts.urgent > 0)
        rc = err_set(err, counts.urgent_code, "could not be renewed, and end soon: %zu; see above", counts.urgent);
    return rc;
}

static int renew_network(const char *folder, struct err *err)
{
    static const struct renew_changes none;
    struct ceremony c;
    TRY(ceremony_open(folder, &c, err));
    int rc = renew_due(&c, err);
    if (rc == 0)
        rc = ceremony_status(&c, &none, STATUS_SPAN_MS, err);
    if (rc == 0) {
        say(shelf_find(c.shelf, DOCUMENT_STATUS, BYTES_NONE), NULL);
        rc = renew_the_bulk(&c, err);
    }
    ceremony_close(&c);
    return rc;
}

int document_renew(int argc, char **argv)
{
    struct given g = {.file = NULL};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const struct cli_option options[] = {{"network", .value = &g.network}, {"key", .list = &g.keys},
                                         {"name", .list = &g.names},       {"expires", .value = &g.expires},
                                         {"out", .value = &g.out},         {"config", .value = &g.config}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    bool more = g.keys.count > 0 || g.names.count > 0 || g.expires != NULL || g.out != NULL || g.config != NULL;
    if (g.network != NULL ? words.count != 0 || more : words.count != 1 || (g.keys.count == 0 && g.out == NULL))
        return cli_usage("document renew: one file and --key, or --network alone");
    g.file = words.at[0];
    int rc = secret_setup(&err);
    if (rc == 0 && g.expires != NULL)
        rc = cli_span(g.expires, "expires", &g.span_ms, &err);
    if (rc == 0)
        rc = g.network != NULL ? renew_network(g.network, &err) : renew_file(&g, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}
