/* document_renew_command: `enfilade document renew` signs the next version of one document, or of all in a test
 * network. */
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/repair_record.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/publication.h"
#include "orchestrator/admin/publish/renew_due.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include "orchestrator/admin/versions/versions_rules.h"
#include "orchestrator/client/path.h"
#include <stdlib.h>
#include <string.h>

struct arguments {
    const char *file, *network, *out, *config, *expires, *earlier;
    struct cli_list keys, names;
    uint64_t span_ms;
    bool is_offline, allows_outage;
    bool is_cached; /* `file` is in the cache of a connected configuration */
};

/* ---- one document */

static void print_renewed(const struct document *d, const char *path)
{
    fprintf(stderr, "enfilade: %s%s%s: %s %llu, until %s\n", document_type_name(d->type), d->name[0] != '\0' ? " " : "",
            d->name, d->type == DOCUMENT_ENVELOPE ? "generation" : "version", (unsigned long long)d->version,
            time_text(d->expires_ms).text);
    fprintf(stderr, "enfilade: written to %s\n", path);
}

/* Verifies the file. Its signers may hold the role today, or may have held it under an earlier root. */
static int open_file(const struct loader *l, const struct folder_file *file, struct document **ret, struct err *err)
{
    const struct bytes note = buf_view(&file->note);
    uint8_t hash[HASH_LEN];
    TRY(note_hash(note, hash, err));

    struct document *held = shelf_find_hash(l->shelf, file->claim.type, hash);
    if (held != NULL) {
        *ret = document_ref(held);
        return 0;
    }

    if (file->claim.type != DOCUMENT_ENVELOPE && loader_verify(l, note, file->path, ret, NULL) == 0)
        return 0;

    enum shelf_outcome outcome;
    const struct document *none = NULL;
    TRY(shelf_restore(l->shelf, note, file->path, &outcome, &none, err)); /* explains why it was refused */
    return err_set(err, ERR_STALE, "%s: a newer version exists: renew that one", file->path);
}

/* Returns the output path if --out is not given. */
static int default_out(const struct arguments *g, const struct document *d, char ret[PATH_MAX], struct err *err)
{
    const char *slash = strrchr(g->file, '/');
    int folder = slash != NULL ? (int)(slash - g->file) + 1 : 0;
    int n;
    if (d->type == DOCUMENT_ROOT)
        n = snprintf(ret, PATH_MAX, "%.*sroot-%llu.note", folder, g->file, (unsigned long long)d->version + 1);
    else
        n = snprintf(ret, PATH_MAX, "%s", g->file);

    if (n <= 0 || n >= PATH_MAX)
        return err_set(err, ERR_USAGE, "%s: path too long", g->file);
    return 0;
}

/* The cache gets the new version from the publication. Any other file is updated as it would be without nodes. */
static int publish_next(const struct arguments *g, struct loader *l, struct bytes note, const char *out,
                        struct err *err)
{
    if (g->earlier == NULL)
        TRY(versions_rules_check_notes(l->remote, &note, 1, err));
    TRY(publication_send(
        l, &(struct publication_note){note, g->file}, 1,
        &(struct publication_options){.check = own_removal_check_notes, .allows_outage = g->allows_outage}, err));
    if (g->out == NULL && g->is_cached)
        return 0;

    TRY(document_files_copy_parts(l->shelf, note, g->file, out, err));
    return file_write(out, note, 0644, err);
}

static int write_next(const struct arguments *g, struct loader *l, const struct document *d, struct bytes note,
                      const struct buf *missing, struct err *err)
{
    char out[PATH_MAX];
    const struct document *next;
    enum shelf_outcome outcome;

    TRY(default_out(g, d, out, err));
    if (g->out != NULL)
        WORDS_COPY(out, g->out);

    if (missing->len > 0 && g->out == NULL)
        return err_set(err, ERR_USAGE,
                       "%s was not changed: the next version also needs the signature of %.*s. Give their --key as "
                       "well, or write the partly signed note with --out",
                       g->file, (int)missing->len, (const char *)missing->p);

    if (missing->len == 0 && l->remote != NULL)
        return publish_next(g, l, note, out, err);
    TRY(document_files_copy_parts(l->shelf, note, g->file, out, err));
    if (missing->len > 0) {
        fprintf(stderr, "enfilade: %s still needs the signature of %.*s: `enfilade document sign` adds it\n", out,
                (int)missing->len, (const char *)missing->p);
        return file_write(out, note, 0644, err);
    }

    TRY(shelf_offer(l->shelf, note, out, now_ms(), &outcome, &next, err));
    if (g->out == NULL)
        TRY(document_files_keep_baseline(l->shelf, d->type, l->directory, err));
    TRY(file_write(out, note, 0644, err));
    print_renewed(next, out);
    return 0;
}

static int sign_and_write(const struct arguments *g, struct loader *l, const struct document *d,
                          const struct required_signers *who, struct buf *note, struct err *err)
{
    TRY(network_precheck_text(buf_view(note), now_ms(), err));
    TRY(signing_add_all(note, &g->keys, &g->names, who, err));
    if (d->type == DOCUMENT_ENVELOPE)
        TRY(repair_record_copy_lines(d->note, note, err));
    if (g->is_cached)
        TRY(next_version_check_consent(l->shelf, d, buf_view(note), err));

    CLEANUP(buf_done) struct buf missing = {0};
    TRY(next_version_missing_signers(who, buf_view(note), &missing, err));
    return write_next(g, l, d, buf_view(note), &missing, err);
}

/* Any holder of a team renews its envelopes, under their own name. */
static int choose_holder(struct loader *l, const struct document *d, struct buf *text, struct required_signers *who,
                         struct err *err)
{
    const struct document *root = shelf_root(l->shelf);
    if (d->type != DOCUMENT_ENVELOPE || root->root.team_line_count == 0)
        return 0;

    const struct user_key *key = NULL;
    TRY(loader_key(l, &key, err));
    return next_version_for_holder(l->shelf, d, key->signer.public, text, who, err);
}

static int renew_opened(const struct arguments *g, struct loader *l, const struct document *d, struct err *err)
{
    struct required_signers who;
    CLEANUP(buf_done) struct buf note = {0};
    TRY(next_version_signers(l->shelf, d, &who, err));
    const uint64_t usual_ms = l->remote != NULL ? lifetime_renewed(d) : lifetime_of(d);
    TRY(next_version_text(l->shelf, d, now_ms(), g->span_ms != 0 ? g->span_ms : usual_ms, &note, err));

    TRY(choose_holder(l, d, &note, &who, err));
    return sign_and_write(g, l, d, &who, &note, err);
}

static int renew_file(const struct arguments *g, struct err *err)
{
    const struct loader_source source = {
        .mode = LOADER_WITH_EXPIRED, .beside = g->file, .config = g->config, .key = g->keys.at[0]};
    CLEANUP(loader_close) struct loader documents;
    TRY(loader_open(&source, &documents, err));

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(open_file(&documents, documents.named, &d, err));
    return renew_opened(g, &documents, d, err);
}

/* ---- with a connected configuration */

static bool is_in_directory(const char *file, const char *directory)
{
    char real_file[PATH_MAX], real[PATH_MAX];
    return realpath(file, real_file) != NULL && realpath(directory, real) != NULL && str_starts_with(real_file, real) &&
           real_file[strlen(real)] == '/';
}

/* Warnings call a document TYPE-NAME.note, as its file would be named. Any other word is the name of a policy. */
static enum document_type parse_word(const struct shelf *shelf, const char *word, name_text ret_name)
{
    static const char suffix[] = ".note";
    size_t len = strlen(word), type_len = strcspn(word, "-.");
    if (len > strlen(suffix) && str_equal(word + len - strlen(suffix), suffix))
        len -= strlen(suffix);

    enum document_type type = document_type_from(BYTES(word, type_len));
    bool is_single = type == DOCUMENT_ROOT || type == DOCUMENT_ROSTER || type == DOCUMENT_INVENTORY;
    bool has_name = (type == DOCUMENT_POLICY || type == DOCUMENT_ENVELOPE) && word[type_len] == '-';

    ret_name[0] = '\0';
    if (is_single && len == type_len)
        return type;
    if (shelf_find(shelf, DOCUMENT_POLICY, bytes_str(word)) == NULL) {
        if (type == DOCUMENT_ROOT && strspn(word + type_len, "-0123456789") == len - type_len)
            return type;
        if (has_name) {
            words_copy_bytes(ret_name, sizeof(name_text), BYTES(word + type_len + 1, len - type_len - 1));
            return type;
        }
    }

    words_copy(ret_name, sizeof(name_text), word);
    return DOCUMENT_POLICY;
}

static int fetch_own_envelope(const struct loader *l, const char *hex, struct document **ret, struct err *err)
{
    uint8_t id[ENVELOPE_ID_LEN];
    const struct document *held = NULL;
    enum shelf_outcome outcome;
    if (hex_decode(bytes_str(hex), id, sizeof(id)) != 0)
        return err_set(err, ERR_USAGE, "'%s' is not the id of an envelope", hex);
    if (l->remote == NULL || l->remote->key == NULL)
        return err_set(err, ERR_USAGE, "renewing an envelope by its id needs the nodes and its owner's key");

    const uint8_t *key = l->remote->key->signer.public;
    const struct root *root = &shelf_root(l->shelf)->root;
    int rc = remote_envelopes_get(l->remote, key, id, ret, err);
    for (size_t i = 0; rc == ERR_NOT_FOUND && i < root->team_line_count; i++)
        if (memcmp(root->team_lines[i].key.public, key, ED25519_PUBLIC_LEN) == 0)
            rc = remote_envelopes_get(l->remote, root->team_lines[i].team, id, ret, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "your key owns no envelope %s: its owner must run this command", hex);
    TRY(rc);
    return shelf_restore(l->shelf, (*ret)->note, "the envelope", &outcome, &held, err);
}

/* `named` has the file that the user gave, if there is one. */
static int find_document(struct arguments *g, const struct loader *l, const struct folder *named, struct document **ret,
                         struct err *err)
{
    if (named->count > 0) {
        g->is_cached = is_in_directory(g->file, l->directory);
        if (named->at[0]->claim.type == DOCUMENT_ENVELOPE) {
            const struct document *held = NULL;
            enum shelf_outcome outcome;
            TRY(shelf_restore(l->shelf, buf_view(&named->at[0]->note), g->file, &outcome, &held, err));
        }
        return open_file(l, named->at[0], ret, err);
    }

    name_text name;
    enum document_type type = parse_word(l->shelf, g->file, name);
    g->is_cached = true;
    if (type == DOCUMENT_ENVELOPE)
        return fetch_own_envelope(l, name, ret, err);

    struct document *d = shelf_find(l->shelf, type, bytes_str(name));
    const char *path = d != NULL ? loader_path_of(l, d, l->directory) : NULL;
    if (path == NULL)
        return err_set(err, ERR_NOT_FOUND, "%s is no file, and the network has no such policy", g->file);
    g->file = path;
    *ret = document_ref(d);
    return 0;
}

static int renew_connected(struct arguments *g, const struct folder *named, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = cli_config(g->config),
                                         .key = g->keys.count > 0 ? g->keys.at[0] : NULL,
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .skips_bad_envelopes = true};
    CLEANUP(loader_close) struct loader documents;

    TRY(loader_open(&source, &documents, err));
    if (g->keys.count == 0 && documents.config->key != NULL)
        g->keys.at[g->keys.count++] = documents.config->key;

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(find_document(g, &documents, named, &d, err));
    return renew_opened(g, &documents, d, err);
}

/* A file of another network is renewed among the documents next to it, as without a connected configuration. */
static int renew_named(struct arguments *g, struct err *err)
{
    const struct loader_source source = {
        .mode = LOADER_UNVERIFIED, .paths = &g->file, .path_count = path_is_file(g->file), .keeps_envelopes = true};
    CLEANUP(loader_close) struct loader named = {0};

    if (!loader_is_connected(cli_config(g->config), NULL))
        return renew_file(g, err);
    TRY(loader_open(&source, &named, err));

    bool is_own =
        named.files.count == 0 || loader_is_connected(cli_config(g->config), named.files.at[0]->claim.network);
    if (is_own)
        return renew_connected(g, &named.files, err);
    return renew_file(g, err);
}

/* ---- a test network */

/* Unlike `enfilade renew --network`, this always signs a status, and writes to the nodes' directories too. */
static int renew_network(const char *directory, struct err *err)
{
    CLEANUP(ceremony_close) struct ceremony c;
    TRY(ceremony_open(directory, &c, err));
    TRY(ceremony_open_keys(&c, err));

    static const struct renew_changes none;
    struct renewal r = {.documents = &c.documents, .ring = &c.ring};
    TRY(renew_due_documents(&r, err));
    TRY(ceremony_status(&c, &none, STATUS_SPAN_MS, err));
    renew_due_print("renewed", shelf_status(c.shelf));

    ceremony_unlock(&c);
    return renew_due_envelopes(&r, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *g = arguments;
    bool has_file_options = g->keys.count > 0 || g->names.count > 0 || g->expires != NULL || g->out != NULL ||
                            g->config != NULL || g->is_offline;
    bool has_signer = g->keys.count > 0 || g->out != NULL || loader_is_connected(cli_config(g->config), NULL);
    bool names_network = g->network != NULL && operands.count == 0 && !has_file_options;
    bool names_file = g->network == NULL && operands.count == 1 && has_signer;
    if (!names_network && !names_file)
        return cli_usage("document renew: give one file and --key, or only --network");

    if (g->earlier != NULL && !str_equal(g->earlier, "keep"))
        return cli_usage("document renew: --earlier takes only keep; use `enfilade secret withdraw` afterwards");

    g->file = operands.at[0];
    if (g->expires != NULL)
        TRY(lifetimes_parse(g->expires, &g->span_ms, err));
    if (g->network == NULL)
        return renew_named(g, err);

    return renew_network(g->network, err);
}

static const struct command_option options[] = {
    OPTION_LIST(
        struct arguments, keys, "key", "KEY",
        "A key that must sign the document. Can be repeated. A root needs its role's threshold. A policy also needs "
        "each owner, because a secret sealed under an older version opens only under a version that its owner signed."),
    OPTION_LIST(struct arguments, names, "name", "NAME",
                "The name of each key, in the same order, unless the root document has their names."),
    OPTION_TEXT(struct arguments, expires, "expires", "SPAN",
                "The new lifetime, such as 90d or never. Default: the same as before."),
    OPTION_TEXT(
        struct arguments, earlier, "earlier", "keep",
        "Shorten the lifetime of a secret's current version, although earlier versions then stay open for longer."),
    OPTION_TEXT(struct arguments, out, "out", "FILE",
                "Default: FILE itself, once all signatures are present. A root goes to root-VERSION.note next to FILE, "
                "because configurations pin the first one. With --out, a partly signed note is written too, and the "
                "other signers complete it with `enfilade document sign`."),
    OPTION_TEXT(
        struct arguments, network, "network", "DIR",
        "In place of FILE and all other options: in a network made by `network init`, renew and publish every document "
        "that is past half of its lifetime, the status, and config/envelopes. Running nodes pick them up."),
    OPTION_FLAG(
        struct arguments, allows_outage, "allow-outage",
        "Publish it even if some workloads can then no longer open a secret, or if a pending change removes your key."),
    LOADER_OFFLINE_ROW(struct arguments, is_offline),
    OPTION_CONFIG(struct arguments, config),
};

const struct command command_document_renew = {
    .operands = "[FILE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "FILE is verified with the documents next to it. If it is not stored with the network's documents, "
                   "give --config. With a connected configuration, the default key is yours, and the new version is "
                   "published once it has all signatures. In place of FILE, you can then write root, roster, "
                   "inventory, the name of a policy, or envelope-ID.\n\n"
                   "An envelope keeps its generation and secret, and only its dates change. A version becomes active "
                   "when a status names it, so run `enfilade document status` afterwards. Renew at half of the "
                   "lifetime to leave time for delays.",
    .notes = USER_KEY_HELP,
    .example = "enfilade document renew documents/roster.note --key roster.pem",
    .locks_memory = true,
    .run = run,
};
