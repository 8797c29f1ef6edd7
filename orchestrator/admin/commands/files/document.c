/* document: enfilade document: sign, show and verify what people sign. */
#include "common/documents/document.h"
#include "common/base/clock.h"
#include "common/base/unicode_line.h"
#include "common/documents/devices.h"
#include "common/documents/objection.h"
#include "common/documents/parts_files.h"
#include "common/documents/repair_record.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/policy_location.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/commands/files/connected_signing.h"
#include "orchestrator/admin/commands/files/parts_diff.h"
#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/fault_tolerance.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include "orchestrator/cli/json.h"
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define ROWS_SHOWN_MAX 20u /* to a signer: so many that left, and as many that came */

int document_status(int argc, char **argv); /* status_document.c */
int document_renew(int argc, char **argv);  /* document_renew_command.c */
int document_record(int argc, char **argv); /* record_command.c */

static const char help[] =
    "enfilade document show FILE [--json]     print a document, its hash and its signers, without verifying it\n"
    "enfilade document show FILE --since OLD  print the rows that changed in the parts of an inventory or a status\n"
    "enfilade document sign [--key KEY] [--name KEYNAME] IN [OUT]\n"
    "                                         sign a text, or add a signature to a note; OUT may be IN\n"
    "enfilade document key --name KEYNAME [--encrypt] OUT\n"
    "                                         generate an Ed25519 key in OUT (mode 0600) and print its vkey;\n"
    "                                         --encrypt asks for a passphrase that protects it\n"
    "enfilade document vkey --key KEY --name KEYNAME\n"
    "                                         print the vkey (the public key) of an existing key\n"
    "enfilade document verify FILE...         verify each file against the ones before it, starting with the root,\n"
    "                                         or with --config against the documents of that client.yaml\n"
    "enfilade document status ...             sign the next status; see its --help\n"
    "enfilade document renew FILE ...         sign a document again with a new version and dates; see its --help\n"
    "enfilade document record ENVELOPE ...    remove or restore a secret that is kept in files; see its --help\n"
    "\n"
    "With a connected configuration, `sign` uses your key and its name in the root, writes to IN by default, and\n"
    "publishes the document once it has enough signatures. Otherwise it needs --key, --name and OUT.\n"
    "  --no-publish      only sign; `enfilade network publish` can then send several documents together\n"
    "  --allow-outage    publish even if that closes a secret or breaks a quorum\n"
    "  --offline         " LOADER_OFFLINE_HELP "\n"
    "\n"
    "`sign` checks the text before it signs it. It refuses a policy that no workload can meet or that contains\n"
    "unknown names, and prints how many node failures the policy tolerates with the roster of --config.\n"
    "A draft may be any YAML. If it is not in the signed form, `sign` rewrites it without its comments and prints\n"
    "the result on stderr. `show` prints the same result without signing.\n"
    "The parts of a large inventory or status are stored in the directory `parts` next to it. `sign` copies them\n"
    "next to OUT. It prints how they differ from the version in OUT, or else from the one that --config names.\n"
    "\n" USER_KEY_HELP;

/* The text of a note or a bare text. */
static struct bytes text_of(struct bytes file)
{
    struct bytes text;
    return note_text(file, &text, NULL) == 0 ? text : file;
}

/* ---- show */

/* A text in another language is signed as Punycode, which nobody can read. */
static int print_approval_text(void *out, const struct policy_location *at, struct err *err)
{
    unicode_line_text shown;
    const struct approvals_terms *t = at->factor->terms;
    (void)err;
    if (at->factor->type == &approvals_factor && strcmp(unicode_line_show(t->text, shown), t->text) != 0)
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
        static const char dash[] = "\xe2\x80\x94 ";
        if (line.len < sizeof(dash) || memcmp(line.p, dash, sizeof(dash) - 1) != 0)
            continue;
        struct bytes name = BYTES(line.p + sizeof(dash) - 1, line.len - (sizeof(dash) - 1));
        const uint8_t *space = memchr(name.p, ' ', name.len);
        name.len = space != NULL ? (size_t)(space - name.p) : name.len;
        if (!bytes_is(name, REPAIR_LINE_NAME) && !bytes_is(name, OBJECTION_LINE_NAME))
            visit(arg, name);
    }
}

static void print_signer(void *arg, struct bytes name)
{
    struct buf printable;
    (void)arg;
    buf_init(&printable, 4 * name.len);
    buf_printable(&printable, name);
    printf("# signed by %.*s (not verified)\n", (int)printable.len, (const char *)printable.p);
    buf_done(&printable);
}

static void print_repairs(struct bytes file)
{
    struct document *d = NULL;
    if (memmem(file.p, file.len, " " OBJECTION_LINE_NAME " ", sizeof(OBJECTION_LINE_NAME) + 1) != NULL)
        puts("# an owner objects to repairs (not verified)");
    if (!repair_record_is_in_note(file) || document_parse_note(file, "", &d, NULL) != 0)
        return;
    for (size_t i = 0; d->type == DOCUMENT_ENVELOPE && i < d->envelope.repairs.count; i++) {
        const struct repair_record *r = &d->envelope.repairs.records[i];
        if (r->kind == REPAIR_SHARE)
            printf("# repair record: stage %s, slot %u, from %s to %s (not verified)\n",
                   d->envelope.stages[r->stage].name, r->member.slot, r->replaced, r->member.node);
    }
    document_unref(d);
}

static void put_signer(void *arg, struct bytes name)
{
    json_bytes(arg, NULL, name);
}

static int show_json(const struct document *d, struct bytes file)
{
    struct buf b;
    struct json j;
    char time[CLOCK_TEXT_LEN + 1];
    buf_init(&b, 4 * 1024 * 1024);
    json_start(&j, &b);
    json_open(&j, NULL, '{');
    json_text(&j, "type", document_type_name(d->type));
    json_text(&j, "network", d->network);
    json_text(&j, "name", d->name);
    json_number(&j, "version", d->version);
    json_hex(&j, "hash", BYTES_OF(d->hash));
    clock_text(d->issued_ms, time);
    json_text(&j, "issued", time);
    clock_text(d->expires_ms, time);
    json_text(&j, "expires", time);
    json_open(&j, "signers", '[');
    each_signer(file, put_signer, &j);
    json_close(&j, ']');
    json_bytes(&j, "text", d->text);
    json_close(&j, '}');
    buf_str(&b, "\n");
    return cli_print(&b);
}

/* Unverified, or NULL. */
static struct document *read_quietly(const char *path, struct err *err)
{
    struct buf file;
    struct document *d = NULL;
    if (file_read(path, NOTE_MAX, &file, err) == 0 && document_parse(text_of(buf_view(&file)), path, &d, err) == 0)
        parts_search_near(d->parts, path);
    buf_done(&file);
    return d;
}

static int show_since(const struct document *d, const char *path, const char *since)
{
    struct err err = {0};
    struct document *old = read_quietly(since, &err);
    parts_search_near(d->parts, path);
    if (old != NULL && (old->type != d->type || (d->type != DOCUMENT_INVENTORY && d->type != DOCUMENT_STATUS)))
        (void)err_set(&err, ERR_USAGE, "--since compares two inventories, or two statuses");
    else if (old != NULL)
        (void)!parts_diff_print(old->parts, d->parts, SIZE_MAX, stdout, &err);
    document_unref(old);
    return err.code == 0 ? EXIT_DONE : cli_fail(&err, false);
}

static int show(int argc, char **argv)
{
    bool json = false, hash_only = false;
    const char *since = NULL;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {
        {"json", .flag = &json}, {"hash", .flag = &hash_only}, {"since", .value = &since}};
    struct err err = {0};
    struct buf file;
    struct document *d = NULL;
    int exit_code = cli_parse(argc, argv, options, 3, help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 1)
        return cli_usage("document show: name one file");
    if (since != NULL && (json || hash_only))
        return cli_usage("document show: --since cannot be combined with --json or --hash");
    if (cli_read_typed(words.at[0], &file, &d, &err) != 0) {
        buf_done(&file);
        return cli_fail(&err, json);
    }
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(d->hash), hex);
    exit_code = EXIT_DONE;
    if (since != NULL) {
        exit_code = show_since(d, words.at[0], since);
    } else if (json) {
        exit_code = show_json(d, buf_view(&file));
    } else if (hash_only) {
        puts(hex);
    } else {
        fwrite(d->text.p, 1, d->text.len, stdout);
        printf("# %s%s%s, version %" PRIu64 ", hash %s\n", document_type_name(d->type), d->name[0] != '\0' ? " " : "",
               d->name, d->version, hex);
        print_approval_texts(d, stdout);
        print_repairs(buf_view(&file));
        each_signer(buf_view(&file), print_signer, NULL);
    }
    document_unref(d);
    buf_done(&file);
    return exit_code;
}

/* ---- keys and signatures */

static int make_vkey(const struct ed25519_signer *key, const char *name, struct note_key *ret, struct err *err)
{
    return note_key_make(name, key->public, ret) == 0
               ? 0
               : err_set(err, ERR_USAGE,
                         "--name: '%s' cannot be the name of a key: 1 to %d printable characters without "
                         "spaces and '+'",
                         name, NOTE_NAME_MAX);
}

/* Returns the exit code. */
static int print_vkey(const struct note_key *vkey)
{
    struct buf b;
    buf_init(&b, 1024);
    note_key_text(vkey, &b);
    buf_str(&b, "\n");
    return cli_print(&b);
}

static int make_key(int argc, char **argv)
{
    const char *name = NULL;
    struct cli_list words = {.count = 0};
    bool encrypt = false;
    const struct cli_option options[] = {{"name", .value = &name}, {"encrypt", .flag = &encrypt}};
    struct err err = {0};
    struct ed25519_key *key = NULL;
    struct note_key vkey;
    int exit_code = cli_parse(argc, argv, options, 2, help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 1 || name == NULL)
        return cli_usage("document key: --name and one file are required");
    int rc = secret_setup(&err);
    if (rc == 0 && ed25519_key_new(&key) != 0)
        rc = err_set(&err, ERR_INTERNAL, "cannot generate a key");
    if (rc == 0) {
        const struct ed25519_signer signer = ed25519_key_signer(key);
        rc = make_vkey(&signer, name, &vkey, &err);
    }
    if (rc == 0)
        rc = encrypt ? user_key_save_encrypted(key, words.at[0], &err) : ed25519_key_save(key, words.at[0], &err);
    ed25519_key_free(key);
    return rc == 0 ? print_vkey(&vkey) : cli_fail(&err, false);
}

static int show_vkey(int argc, char **argv)
{
    const char *name = NULL, *path = NULL;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {{"name", .value = &name}, {"key", .value = &path}};
    struct err err = {0};
    struct user_key key = {.close = NULL};
    struct note_key vkey;
    int exit_code = cli_parse(argc, argv, options, 2, help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 0 || name == NULL || path == NULL)
        return cli_usage("document vkey: --name and --key are required");
    bool done = secret_setup(&err) == 0 && user_key_open(path, &key, &err) == 0 &&
                make_vkey(&key.signer, name, &vkey, &err) == 0;
    user_key_close(&key);
    return done ? print_vkey(&vkey) : cli_fail(&err, false);
}

/* Signers work offline too: without client.yaml less is known. Only one that was named can refuse. */
static int fit_network(const struct document *policy, const char *source, const char *config, struct err *err)
{
    struct loader s;
    struct err why = {0};
    bool is_open =
        loader_open(&(struct loader_source){.config = cli_config(config), .is_offline = true}, &s, &why) == 0;
    const struct shelf *own = is_open && strcmp(s.config->network, policy->network) == 0 ? s.shelf : NULL;
    const struct document *roster = own != NULL ? shelf_find(own, DOCUMENT_ROSTER, BYTES_NONE) : NULL;
    const struct document *root = own != NULL ? shelf_find(own, DOCUMENT_ROOT, BYTES_NONE) : NULL;
    int rc = precheck_names(policy, source, roster != NULL ? &roster->roster : NULL, root != NULL ? &root->root : NULL,
                            &why);
    if (rc != 0 && config != NULL) {
        *err = why;
    } else {
        if (rc != 0 || (!is_open && config != NULL))
            fprintf(stderr, "enfilade: warning: %s\n", why.text);
        fault_tolerance_print(policy, own);
    }
    if (is_open)
        loader_close(&s);
    return config != NULL ? rc : 0;
}

static bool precedes(const struct document *old, const struct document *d)
{
    return old != NULL && old->type == d->type && strcmp(old->network, d->network) == 0 && old->version < d->version;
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

/* Of its parts the text has only a hash, which nobody can read. */
static void say_changes(const struct document *d, const char *in, const char *out, const char *config)
{
    struct err why = {0};
    struct document *old = find_before(d, out, config);
    parts_search_near(d->parts, in);
    if (old != NULL && (d->parts != NULL || old->parts != NULL)) {
        fprintf(stderr, "enfilade: since version %" PRIu64 ":\n", old->version);
        if (parts_diff_print(old->parts, d->parts, ROWS_SHOWN_MAX, stderr, &why) != 0)
            fprintf(stderr, "enfilade: warning: %s\n", why.text);
    } else if (d->parts != NULL) {
        fprintf(stderr,
                "enfilade: %s names parts; `enfilade document show %s --since OLD` shows what changed in them\n", in,
                in);
    }
    document_unref(old);
}

struct signing {
    const char *in, *out, *key, *name, *config;
    bool is_offline, no_publish, allows_outage;
    struct buf file, note;
    struct document *document;
};

static int sign_by(struct signing *g, const struct ed25519_signer *signer, const char *name, struct err *err)
{
    const struct document *d = g->document;
    struct note_key vkey;
    TRY(make_vkey(signer, name, &vkey, err)); /* says what is wrong with the name */
    TRY(note_sign_by(buf_view(&g->file), name, signer, &g->note, err));
    if (d->type == DOCUMENT_POLICY)
        TRY(fit_network(d, g->in, g->config, err));
    if (d->type == DOCUMENT_INVENTORY || d->type == DOCUMENT_STATUS)
        say_changes(d, g->in, g->out, g->config);
    TRY(document_files_copy_parts(NULL, d->text, g->in, g->out, err));
    TRY(file_write(g->out, buf_view(&g->note), 0644, err));
    if (d->draft_positions.len > 0)
        fwrite(d->text.p, 1, d->text.len, stderr);
    print_approval_texts(d, stderr);
    return 0;
}

static int sign_alone(struct signing *g, struct err *err)
{
    struct user_key key;
    if (g->key == NULL || g->name == NULL || g->out == NULL)
        return err_set(err, ERR_USAGE,
                       "document sign: --key, --name, IN and OUT are required, because no connected "
                       "configuration belongs to this document's network (see --help)");
    TRY(user_key_open(g->key, &key, err));
    int rc = sign_by(g, &key.signer, g->name, err);
    user_key_close(&key);
    return rc;
}

static int sign_and_publish(struct signing *g, struct loader *l, struct err *err)
{
    const struct user_key *key = NULL;
    const char *name = g->name;
    if (g->out == NULL && g->document->draft_positions.len > 0)
        return err_set(err, ERR_USAGE, "signing would rewrite %s and drop its comments: name another file as OUT",
                       g->in);
    g->out = g->out != NULL ? g->out : g->in;
    TRY(loader_key(l, &key, err));
    if (name == NULL)
        TRY(connected_signing_name(l->shelf, g->document, key->signer.public, &name, err));
    if (l->remote != NULL)
        TRY(connected_signing_check(l->shelf, g->document, text_of(buf_view(&g->file)).len != g->file.len, err));
    const struct document *roster = shelf_find(l->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    if (g->document->type == DOCUMENT_ROSTER && roster != NULL)
        TRY(remote_rosters_check_log_keys(l->remote, roster, g->document, err));
    TRY(sign_by(g, &key->signer, name, err));
    if (l->remote == NULL || g->no_publish)
        return 0;
    return connected_signing_publish(l, &(struct publication_note){buf_view(&g->note), g->out},
                                     &(struct publication_options){.allows_outage = g->allows_outage}, err);
}

static int sign_file(struct signing *g, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = cli_config(g->config),
                                         .key = g->key,
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .skips_bad_envelopes = true};
    struct loader documents;
    TRY(cli_read_typed(g->in, &g->file, &g->document, err));
    if (g->document->type == DOCUMENT_CHAIN)
        return err_set(err, ERR_USAGE, "%s: chains are not signed", g->in);
    TRY(precheck_document(g->document, g->in, err));
    if (g->document->type > DOCUMENT_STATUS || !loader_is_connected(source.config, g->document->network))
        return sign_alone(g, err);
    TRY(loader_open(&source, &documents, err));
    int rc = sign_and_publish(g, &documents, err);
    loader_close(&documents);
    return rc;
}

static int sign(int argc, char **argv)
{
    struct signing g = {.in = NULL};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {{"key", .value = &g.key},
                                         {"name", .value = &g.name},
                                         {"config", .value = &g.config},
                                         {LOADER_OFFLINE_OPTION, .flag = &g.is_offline},
                                         {"no-publish", .flag = &g.no_publish},
                                         {GUARD_OPTION, .flag = &g.allows_outage}};
    struct err err = {0};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    bool is_explicit = words.count == 2 && g.key != NULL && g.name != NULL;
    if (words.count < 1 || words.count > 2 || (!is_explicit && !loader_is_connected(cli_config(g.config), NULL)))
        return cli_usage("document sign: --key, --name, IN and OUT are required");
    g.in = words.at[0];
    g.out = words.count == 2 ? words.at[1] : NULL;
    buf_init(&g.note, NOTE_MAX);
    bool done = secret_setup(&err) == 0 && sign_file(&g, &err) == 0;
    document_unref(g.document);
    buf_done(&g.file);
    buf_done(&g.note);
    return done ? EXIT_DONE : cli_fail(&err, false);
}

/* ---- verify */

/* The parts that these files name. */
static int verify_parts(const struct loader *l, struct err *err)
{
    for (size_t i = 0; i < l->files.count; i++) {
        const struct folder_file *file = l->files.at[i];
        struct document *d = NULL;
        struct parts *named = NULL;
        int rc = parts_from_text(buf_view(&file->note), file->path, &named, err);
        if (named != NULL && (rc = loader_parse(file, &d, err)) == 0) {
            shelf_share_parts(l->shelf, d->parts);
            rc = d->type == DOCUMENT_INVENTORY ? devices_check_distinct(d, NULL, err) : parts_load_all(d->parts, err);
        }
        document_unref(d);
        parts_unref(named);
        if (rc != 0)
            return err_wrap(err, rc, "%s", file->path);
    }
    return 0;
}

static int verify(int argc, char **argv)
{
    const char *config = NULL;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {{"config", .value = &config}};
    struct err err = {0};
    struct loader shelf = {0};
    int exit_code = cli_parse(argc, argv, options, 1, help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count == 0)
        return cli_usage("document verify: name the files");
    if (loader_open(
            &(struct loader_source){
                .config = config, .accepts_minority = true, .paths = words.at, .path_count = words.count},
            &shelf, &err) != 0)
        return cli_fail(&err, false);
    int rc = verify_parts(&shelf, &err);
    for (size_t i = 0; rc == 0 && i < words.count; i++)
        printf("%s: ok\n", words.at[i]);
    loader_close(&shelf);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

int verb_document(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"show", show},
                                          {"sign", sign},
                                          {"key", make_key},
                                          {"vkey", show_vkey},
                                          {"verify", verify},
                                          {"status", document_status},
                                          {"renew", document_renew},
                                          {"record", document_record}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
