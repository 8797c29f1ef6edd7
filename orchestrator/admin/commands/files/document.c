/* document: `enfilade document`, which shows, signs and verifies documents, and creates keys. */
#include "common/documents/document.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "common/documents/objection.h"
#include "common/documents/parts_files.h"
#include "common/documents/repair_record.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/policy_location.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/files/connected_signing.h"
#include "orchestrator/admin/commands/files/fault_tolerance.h"
#include "orchestrator/admin/commands/files/parts_diff.h"
#include "orchestrator/admin/describe/describe_in_force.h"
#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/lift_report.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/shell_word.h"
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define ROWS_SHOWN_MAX 20u /* a signer sees this many removed rows, and as many added ones */

/* The text of a note or a bare text. */
static struct bytes text_of(struct bytes file)
{
    struct bytes text;
    return note_text(file, &text, NULL) == 0 ? text : file;
}

/* ---- show */

/* A text in another language is signed as Punycode, which nobody can read. */
static int print_approval_text(void *out, const struct policy_location *at, struct err *)
{
    unicode_line_text shown;
    const struct approvals_terms *t = at->factor->terms;
    if (at->factor->type == &approvals_factor && !str_equal(unicode_line_show(t->text, shown), t->text))
        fprintf(out, "# in stage %s, approvers read %s as: %s\n", at->stage->name, t->text, shown);
    return 0;
}

static void print_approval_texts(const struct document *d, FILE *out)
{
    if (d->type == DOCUMENT_POLICY)
        (void)!policy_location_each_leaf(d, "", print_approval_text, out, NULL);
}

/* Names on the signature lines, unverified: "— name base64". */
static void each_signer(struct bytes file, void (*visit)(void *arg, struct bytes name), void *arg)
{
    struct bytes text = text_of(file);
    if (text.len == file.len)
        return;

    struct cursor c = {BYTES(file.p + text.len, file.len - text.len)};
    struct bytes line;
    while (cursor_line(&c, &line) == 0) {
        if (!bytes_take_prefix(&line, "\xe2\x80\x94 ") || line.len == 0)
            continue;

        const struct bytes name = bytes_take_until(&line, ' ');
        if (!bytes_is(name, REPAIR_LINE_NAME) && !bytes_is(name, OBJECTION_LINE_NAME))
            visit(arg, name);
    }
}

static void print_signer(void *, struct bytes name)
{
    CLEANUP(buf_done) struct buf printable = {.max = 4 * name.len};
    buf_printable(&printable, name);
    printf("# signed by %.*s (not verified)\n", PRINTF_BYTES(printable));
}

static void print_repair_records(const struct envelope *e)
{
    for (size_t i = 0; i < e->repairs.count; i++) {
        const struct repair_record *r = &e->repairs.records[i];
        if (r->kind == REPAIR_SHARE)
            printf("# repair record: stage %s, slot %u, from %s to %s (not verified)\n", e->stages[r->stage].name,
                   r->member.slot, r->replaced, r->member.node);
    }
}

static void print_repairs(struct bytes file)
{
    struct document *d = NULL;
    if (memmem(file.p, file.len, " " OBJECTION_LINE_NAME " ", sizeof(OBJECTION_LINE_NAME) + 1) != NULL)
        puts("# an owner objects to repairs (not verified)");
    if (!repair_record_is_in_note(file) || document_parse_note(file, "", &d, NULL) != 0)
        return;

    if (d->type == DOCUMENT_ENVELOPE)
        print_repair_records(&d->envelope);
    document_unref(d);
}

static void put_signer(void *arg, struct bytes name)
{
    json_bytes(arg, NULL, name);
}

static int show_json(const struct document *d, struct bytes file)
{
    struct buf b = {.max = 4 * 1024 * 1024};
    struct json j = json_begin(&b);

    json_text(&j, "type", document_type_name(d->type));
    json_text(&j, "network", d->network);
    json_text(&j, "name", d->name);
    json_number(&j, "version", d->version);
    json_hex(&j, "hash", BYTES_OF(d->hash));

    json_text(&j, "issued", time_text(d->issued_ms).text);
    json_text(&j, "expires", time_text(d->expires_ms).text);

    json_open(&j, "signers", '[');
    each_signer(file, put_signer, &j);
    json_close(&j, ']');

    json_bytes(&j, "text", d->text);
    json_end(&j);
    return cli_print(&b);
}

/* Reads a document without verifying it. Returns NULL after an error. */
static struct document *read_quietly(const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    struct document *d = NULL;
    if (file_read(path, NOTE_MAX, &file, err) == 0 && document_parse(text_of(buf_view(&file)), path, &d, err) == 0)
        parts_search_near(d->parts, path);
    return d;
}

static int show_since(const struct document *d, const char *path, const char *since, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *old = read_quietly(since, err);
    if (old == NULL)
        return err->code;

    parts_search_near(d->parts, path);
    bool is_comparable = old->type == d->type && (d->type == DOCUMENT_INVENTORY || d->type == DOCUMENT_STATUS);
    if (!is_comparable)
        return err_set(err, ERR_USAGE, "--since compares two inventories, or two statuses");
    return parts_diff_print(old->parts, d->parts, SIZE_MAX, stdout, err);
}

struct showing {
    const char *since;
    bool json, hash_only;
};

static int show_document(const struct showing *a, const struct document *d, const char *path, struct bytes file,
                         struct err *err)
{
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(d->hash), hex);

    if (a->since != NULL)
        return show_since(d, path, a->since, err);
    if (a->json)
        return show_json(d, file);
    if (a->hash_only) {
        puts(hex);
        return 0;
    }

    fwrite(d->text.p, 1, d->text.len, stdout);
    printf("# %s%s%s, version %" PRIu64 ", hash %s\n", document_type_name(d->type), d->name[0] != '\0' ? " " : "",
           d->name, d->version, hex);
    print_approval_texts(d, stdout);
    print_repairs(file);
    each_signer(file, print_signer, NULL);
    return 0;
}

static int show(void *arguments, struct operands operands, struct err *err)
{
    const struct showing *a = arguments;
    if (a->since != NULL && (a->json || a->hash_only))
        return cli_usage("document show: --since cannot be combined with --json or --hash");

    CLEANUP(buf_done) struct buf file;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(cli_read_typed(operands.at[0], &file, &d, err));
    return show_document(a, d, operands.at[0], buf_view(&file), err);
}

static const struct command_option show_options[] = {
    OPTION_FLAG(struct showing, hash_only, "hash", "Print only the document's hash."),
    OPTION_TEXT(struct showing, since, "since", "OLD",
                "Print the rows that changed in the parts of an inventory or a status since the version in this file."),
    OPTION_JSON(struct showing, json),
};

const struct command command_document_show = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct showing, show_options),
    .description = "FILE is a signed note or a draft. A draft is printed in the form in which `enfilade document sign` "
                   "would sign it.",
    .example = "enfilade document show status.note",
    .run = show,
};

/* ---- keys and signatures */

static int make_vkey(const struct ed25519_signer *key, const char *name, struct note_key *ret, struct err *err)
{
    if (note_key_make(name, key->public, ret) != 0)
        return err_set(err, ERR_USAGE,
                       "--name: '%s' cannot be the name of a key: 1 to %d printable characters without spaces and '+'",
                       name, NOTE_NAME_MAX);
    return 0;
}

/* Returns the exit code. */
static int print_vkey(const struct note_key *vkey)
{
    struct buf b = {.max = 1024};
    note_key_text(vkey, &b);
    buf_str(&b, "\n");
    return cli_print(&b);
}

struct key_arguments {
    const char *name, *key;
    bool encrypts;
};

static int make_key(void *arguments, struct operands operands, struct err *err)
{
    const struct key_arguments *a = arguments;
    const char *out = operands.at[0];
    struct ed25519_key *key = NULL;
    struct note_key vkey;

    if (a->name == NULL)
        return cli_usage("document key: --name is required");
    TRY(ed25519_key_new(&key, err));

    const struct ed25519_signer signer = ed25519_key_signer(key);
    int rc = make_vkey(&signer, a->name, &vkey, err);
    if (rc == 0 && a->encrypts)
        rc = user_key_save_encrypted(key, out, err);
    else if (rc == 0)
        rc = ed25519_key_save(key, out, err);
    ed25519_key_free(key);
    TRY(rc);
    return print_vkey(&vkey);
}

static const struct command_option key_options[] = {
    OPTION_TEXT(struct key_arguments, name, "name", "KEYNAME", "The key's name in the documents that list it."),
    OPTION_FLAG(struct key_arguments, encrypts, "encrypt", "Ask for a passphrase that protects the key."),
};

const struct command command_document_key = {
    .operands = "--name KEYNAME OUT",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct key_arguments, key_options),
    .description = "The command writes a new Ed25519 key to OUT, with mode 0600, and prints its vkey. A vkey is the "
                   "name and the public key, as documents list them.",
    .example = "enfilade document key --name example.net/status status.pem",
    .locks_memory = true,
    .run = make_key,
};

static int show_vkey(void *arguments, struct operands, struct err *err)
{
    const struct key_arguments *a = arguments;
    struct user_key key;
    struct note_key vkey;
    if (a->name == NULL || a->key == NULL)
        return cli_usage("document vkey: --name and --key are required");

    TRY(user_key_open(a->key, &key, err));
    int rc = make_vkey(&key.signer, a->name, &vkey, err);
    user_key_close(&key);
    TRY(rc);
    return print_vkey(&vkey);
}

static const struct command_option vkey_options[] = {
    OPTION_TEXT(struct key_arguments, key, "key", "KEY", "An existing key."),
    OPTION_TEXT(struct key_arguments, name, "name", "KEYNAME", "The key's name in the documents that list it."),
};

const struct command command_document_vkey = {
    .operands = "--key KEY --name KEYNAME",
    COMMAND_OPTIONS(struct key_arguments, vkey_options),
    .description = "The command prints a vkey, which is the name and the public key, as documents list them.",
    .notes = USER_KEY_HELP,
    .example = "enfilade document vkey --key ~/.ssh/id_ed25519 --name example.net/alice",
    .locks_memory = true,
    .run = show_vkey,
};

/* Checks the policy's names against the network. A signer may have no client.yaml, so a mismatch is an error only if
 * --config was given, and a warning otherwise. */
static int fit_network(const struct document *policy, const char *source, const char *config, struct err *err)
{
    CLEANUP(loader_close) struct loader s;
    struct err why = {0};
    bool is_open =
        loader_open(&(struct loader_source){.config = cli_config(config), .is_offline = true}, &s, &why) == 0;
    const struct shelf *own = is_open && str_equal(s.config->network, policy->network) ? s.shelf : NULL;
    const struct document *roster = own != NULL ? shelf_roster(own) : NULL;
    const struct document *root = own != NULL ? shelf_root(own) : NULL;

    int rc = precheck_names(policy, source, roster != NULL ? &roster->roster : NULL, root != NULL ? &root->root : NULL,
                            &why);
    if (rc != 0 && config != NULL)
        return err_set(err, rc, "%s", why.text);

    if (rc != 0 || (!is_open && config != NULL))
        fprintf(stderr, "enfilade: warning: %s\n", why.text);
    fault_tolerance_print(policy, own);
    return 0;
}

static bool precedes(const struct document *old, const struct document *d)
{
    return old != NULL && old->type == d->type && str_equal(old->network, d->network) && old->version < d->version;
}

static struct document *find_before(const struct document *d, const char *out, const char *config)
{
    struct stat st;
    struct loader s;
    struct err why = {0};
    struct document *old = stat(out, &st) == 0 && S_ISREG(st.st_mode) ? read_quietly(out, NULL) : NULL;
    if (precedes(old, d))
        return old;
    document_unref(old);

    if (loader_open(&(struct loader_source){.config = cli_config(config), .is_offline = true}, &s, &why) != 0)
        return NULL;
    old = shelf_find(s.shelf, d->type, BYTES_NONE);
    old = precedes(old, d) ? document_ref(old) : NULL;
    loader_close(&s);
    return old;
}

/* The text has only hashes of its parts, so the signer is shown the rows that changed. `s` may be NULL. */
static void say_changes(const struct document *d, const struct shelf *s, const char *in, const char *out,
                        const char *config)
{
    struct err why = {0};
    struct document *old = find_before(d, out, config);
    parts_search_near(d->parts, in);
    if (d->type == DOCUMENT_STATUS)
        lift_report_print(s, s != NULL ? shelf_last_status(s) : old, d);

    if (old != NULL && (d->parts != NULL || old->parts != NULL)) {
        fprintf(stderr, "enfilade: since version %" PRIu64 ":\n", old->version);
        if (parts_diff_print(old->parts, d->parts, ROWS_SHOWN_MAX, stderr, &why) != 0)
            fprintf(stderr, "enfilade: warning: %s\n", why.text);
    } else if (d->parts != NULL) {
        fprintf(stderr,
                "enfilade: %s names parts; `enfilade document show %s --since OLD` shows what changed in them\n", in,
                shell_word(in).text);
    }
    document_unref(old);
}

struct signing {
    const char *in, *out, *key, *name, *config;
    bool is_offline, no_publish, allows_outage;
    struct buf file, note;
    struct document *document;
    const struct shelf *shelf; /* NULL without a connected configuration */
};

/* A root says nothing about the nodes, workloads and policies for which its signers become responsible. */
static int say_in_force(const struct signing *g, const struct note_key *signer, struct err *err)
{
    CLEANUP(loader_close) struct loader files = {0};
    const struct loader_source source = {
        .mode = LOADER_WITH_EXPIRED, .config = cli_config(g->config), .is_offline = true};
    if (g->shelf == NULL && loader_open(&source, &files, &(struct err){0}) != 0)
        return 0;

    const struct shelf *s = g->shelf != NULL ? g->shelf : files.shelf;
    if (shelf_root(s) == NULL || !str_equal(shelf_root(s)->network, g->document->network))
        return 0;

    CLEANUP(change_words_done) struct change_words words;
    change_words_init(&words);
    TRY(describe_in_force(&(struct in_force_request){s, s, .signer = signer, .next_root = g->document}, &words, err));

    const struct buf *lines = &words.lines[WORDS_IN_FORCE];
    if (!buf_ok(lines))
        return err_nomem(err);
    if (lines->len > 0)
        fprintf(stderr, "enfilade: this is already in force, and you have not signed all of it:\n%.*s",
                PRINTF_BYTES(*lines));
    return 0;
}

static int sign_by(struct signing *g, const struct ed25519_signer *signer, const char *name, struct err *err)
{
    const struct document *d = g->document;
    struct note_key vkey;
    TRY(make_vkey(signer, name, &vkey, err)); /* says what is wrong with the name */
    if (d->type == DOCUMENT_ROOT) {
        TRY(say_in_force(g, &vkey, err));
        hardware_key_follow(d);
    }
    TRY(note_sign_by(buf_view(&g->file), name, signer, &g->note, err));

    if (d->type == DOCUMENT_POLICY)
        TRY(fit_network(d, g->in, g->config, err));
    if (d->type == DOCUMENT_INVENTORY || d->type == DOCUMENT_STATUS)
        say_changes(d, g->shelf, g->in, g->out, g->config);

    TRY(document_files_copy_parts(NULL, d->text, g->in, g->out, err));
    TRY(file_write(g->out, buf_view(&g->note), 0644, err));

    if (d->draft_positions.len > 0)
        fwrite(d->text.p, 1, d->text.len, stderr);
    print_approval_texts(d, stderr);
    return 0;
}

static int sign_alone(struct signing *g, struct err *err)
{
    CLEANUP(user_key_close) struct user_key key = {0};
    if (g->key == NULL || g->name == NULL || g->out == NULL)
        return err_set(err, ERR_USAGE,
                       "document sign: --key, --name, IN and OUT are required, because no connected "
                       "configuration belongs to this document's network (see --help)");

    TRY(user_key_open(g->key, &key, err));
    return sign_by(g, &key.signer, g->name, err);
}

static int sign_and_publish(struct signing *g, struct loader *l, struct err *err)
{
    const struct user_key *key = NULL;
    const char *name = g->name;
    if (g->out == NULL && g->document->draft_positions.len > 0)
        return err_set(err, ERR_USAGE, "signing would rewrite %s and drop its comments: name another file as OUT",
                       g->in);
    if (g->out == NULL)
        g->out = g->in;

    TRY(loader_key(l, &key, err));
    if (name == NULL)
        TRY(connected_signing_name(l->shelf, g->document, key->signer.public, &name, err));

    if (l->remote != NULL)
        TRY(connected_signing_check(l->shelf, g->document, text_of(buf_view(&g->file)).len != g->file.len, err));
    const struct document *roster = shelf_roster(l->shelf);
    if (g->document->type == DOCUMENT_ROSTER && roster != NULL)
        TRY(remote_rosters_check_log_keys(l->remote, roster, g->document, err));

    g->shelf = l->shelf;
    TRY(sign_by(g, &key->signer, name, err));
    if (l->remote == NULL || g->no_publish)
        return 0;
    return connected_signing_publish(
        l, &(struct publication_note){buf_view(&g->note), g->out},
        &(struct publication_options){.check = own_removal_check_notes, .allows_outage = g->allows_outage}, err);
}

static int sign_file(struct signing *g, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = cli_config(g->config),
                                         .key = g->key,
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .skips_bad_envelopes = true};
    CLEANUP(loader_close) struct loader documents = {0};

    TRY(cli_read_to_sign(g->in, &g->file, &g->document, err));
    if (g->document->type == DOCUMENT_CHAIN)
        return err_set(err, ERR_USAGE, "%s: chains are not signed", g->in);
    TRY(precheck_document(g->document, g->in, err));

    const bool is_signed_alone = document_type_rank(g->document->type) > document_type_rank(DOCUMENT_STATUS);
    if (is_signed_alone || !loader_is_connected(source.config, g->document->network))
        return sign_alone(g, err);
    TRY(loader_open(&source, &documents, err));
    return sign_and_publish(g, &documents, err);
}

static int sign(void *arguments, struct operands operands, struct err *err)
{
    struct signing *g = arguments;
    g->in = operands.at[0];
    g->out = operands.at[1];
    bool is_explicit = g->out != NULL && g->key != NULL && g->name != NULL;
    if (!is_explicit && !loader_is_connected(cli_config(g->config), NULL))
        return cli_usage("document sign: --key, --name, IN and OUT are required");

    buf_init(&g->note, NOTE_MAX);
    int rc = sign_file(g, err);
    document_unref(g->document);
    buf_done(&g->file);
    buf_done(&g->note);
    return rc;
}

static const struct command_option sign_options[] = {
    OPTION_TEXT(struct signing, key, "key", "KEY", "The key that signs."),
    OPTION_TEXT(struct signing, name, "name", "KEYNAME", "The key's name in the documents that list it."),
    OPTION_FLAG(struct signing, no_publish, "no-publish",
                "Only sign. `enfilade network publish` can then send several documents together."),
    OPTION_FLAG(struct signing, allows_outage, GUARD_OPTION,
                "Publish even if that closes a secret or breaks a quorum, or if a pending change removes your key."),
    LOADER_OFFLINE_ROW(struct signing, is_offline),
    OPTION_CONFIG(struct signing, config),
};

const struct command command_document_sign = {
    .operands = "IN [OUT]",
    .operands_min = 1,
    .operands_max = 2,
    COMMAND_OPTIONS(struct signing, sign_options),
    .description = "With a connected configuration, the command uses your key and its name in the root, writes to IN "
                   "by default, and publishes the document once it has enough signatures. Otherwise it needs --key, "
                   "--name and OUT, which may be IN.",
    .notes = "The text is checked before it is signed. The command refuses a policy that no workload can meet or that "
             "contains unknown names, and prints how many node failures the policy tolerates with the roster of "
             "--config. A draft may be any YAML. If it is not in the signed form, the command rewrites it without its "
             "comments and prints the result on stderr.\n\n"
             "The parts of a large inventory or status are stored in the directory `parts` next to it, and are copied "
             "next to OUT. The command prints how they differ from the version in OUT, or else from the one that "
             "--config names.\n\n" USER_KEY_HELP,
    .example = "enfilade document sign --key policy.pem --name example.net/policy policy.yaml policy.note",
    .locks_memory = true,
    .run = sign,
};

/* ---- verify */

/* Verifies the parts that these files name. */
static int verify_parts(const struct loader *l, struct err *err)
{
    for (size_t i = 0; i < l->files.count; i++) {
        const struct folder_file *file = l->files.at[i];
        CLEANUP_POINTER(document_unref) struct document *d = NULL;
        CLEANUP_POINTER(parts_unref) struct parts *named = NULL;
        int rc = parts_from_text(buf_view(&file->note), file->path, &named, err);
        if (named != NULL)
            rc = loader_parse(file, &d, err);
        if (named != NULL && rc == 0) {
            shelf_share_parts(l->shelf, d->parts);
            if (d->type == DOCUMENT_INVENTORY)
                rc = devices_check_distinct(d, NULL, err);
            else
                rc = parts_load_all(d->parts, err);
        }

        if (rc != 0)
            return err_wrap(err, rc, "%s", file->path);
    }
    return 0;
}

struct verifying {
    const char *config;
};

static int verify(void *arguments, struct operands operands, struct err *err)
{
    const struct verifying *a = arguments;
    const struct loader_source source = {
        .config = a->config, .accepts_minority = true, .paths = operands.at, .path_count = operands.count};
    CLEANUP(loader_close) struct loader documents;
    TRY(loader_open(&source, &documents, err));
    TRY(verify_parts(&documents, err));

    for (size_t i = 0; i < operands.count; i++)
        printf("%s: ok\n", operands.at[i]);
    return 0;
}

static const struct command_option verify_options[] = {OPTION_CONFIG(struct verifying, config)};

const struct command command_document_verify = {
    .operands = "FILE...",
    .operands_min = 1,
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct verifying, verify_options),
    .description = "Each file is verified against the ones before it, so the root comes first. With --config, the "
                   "files are verified against the documents of that configuration. No default configuration is used.",
    .example = "enfilade document verify root.note roster.note status.note",
    .run = verify,
};
