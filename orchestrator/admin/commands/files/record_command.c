/* record_command: `enfilade document record`, which signs an owner's record from files. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/documents/owner_record.h"
#include "common/documents/secret_state.h"
#include "common/documents/team.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OUTPUT_MAX 1024u

struct job {
    const char *key, *out, *before, *config;
    bool removes, restores, destroys, json;
    struct document *envelopes[CLI_LIST_MAX], *previous;
    size_t count;
    struct document next;
    struct document *root; /* a reference, with --config */
    struct err approval;   /* why the policy role must sign; its code is 0 if it need not */
};

static int read_document(const struct job *j, const char *path, enum document_type type, struct document **ret,
                         struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0};
    TRY(file_read(path, NOTE_MAX, &file, err));
    if (type == DOCUMENT_RECORD) /* it has its owner's key */
        TRY(document_open(buf_view(&file), (struct document_trust){.root = j->root}, path, ret, err));
    else
        TRY(document_parse_note(buf_view(&file), path, ret, err));

    if ((*ret)->type != type)
        return err_set(err, ERR_USAGE, "%s: this is no %s", path, document_type_name(type));
    return 0;
}

static int compare_generations(const void *x, const void *y)
{
    const struct document *a = *(struct document *const *)x, *b = *(struct document *const *)y;
    return (a->version < b->version) - (a->version > b->version);
}

static int read_files(struct job *j, struct operands paths, struct err *err)
{
    while (j->count < paths.count) {
        const size_t i = j->count++;
        TRY(read_document(j, paths.at[i], DOCUMENT_ENVELOPE, &j->envelopes[i], err));
        const struct envelope *first = &j->envelopes[0]->envelope, *e = &j->envelopes[i]->envelope;
        if (memcmp(first->id, e->id, sizeof(e->id)) != 0 || memcmp(first->owner, e->owner, sizeof(e->owner)) != 0)
            return err_set(err, ERR_USAGE, "%s: belongs to another secret than %s", paths.at[i], paths.at[0]);
    }
    qsort(j->envelopes, j->count, sizeof(struct document *), compare_generations);

    if (access(j->out, F_OK) != 0)
        return j->restores ? err_set(err, ERR_USAGE, "%s: there is no record to undo", j->out) : 0;
    TRY(read_document(j, j->out, DOCUMENT_RECORD, &j->previous, err));
    if (!owner_record_is_for(j->previous, j->envelopes[0]->envelope.owner, j->envelopes[0]->envelope.id))
        return err_set(err, ERR_USAGE, "%s: is the record of another secret; choose another --out", j->out);
    return 0;
}

static int make_record(struct job *j, struct err *err)
{
    const struct document *newest = j->envelopes[0];
    const struct envelope *e = &newest->envelope;
    struct owner_record *o = &j->next.record;
    uint64_t number = newest->version + 1, before = 0;

    if (j->before != NULL)
        TRY(cli_value(text_u64(j->before, "--before", 1, newest->version, &before, err), err));
    if (j->previous != NULL)
        number = max_u64(number, j->previous->version + 1);
    owner_record_begin(newest->network, e->owner, e->id, e->secret_name, j->previous, number, cli_now_s_ms(), &j->next);

    o->bounds.withdrawn_below = max_u64(o->bounds.withdrawn_below, before);
    o->bounds.removed_below = max_u64(o->bounds.removed_below, j->removes ? newest->version + 1 : 0);
    if (j->restores)
        o->bounds = j->previous->record.undo;
    if (j->previous != NULL && (j->restores || memcmp(&o->bounds, &o->undo, sizeof(o->undo)) == 0))
        o->undo = j->previous->record.undo; /* so that repeating a command changes nothing */
    o->destroys = j->destroys;

    secret_state_lock(&j->next, j->envelopes, j->count);
    (void)!secret_state_check_unapproved(j->previous, &j->next, j->envelopes, j->count, &j->approval);
    return 0;
}

static int load_root(struct job *j, struct err *err)
{
    const struct loader_source source = {
        .mode = LOADER_WITH_EXPIRED, .config = j->config, .is_offline = true, .skips_bad_envelopes = true};
    struct loader documents;
    TRY(loader_open(&source, &documents, err));

    j->root = document_ref(shelf_root(documents.shelf));
    loader_close(&documents);
    return 0;
}

static int sign_as_holder(struct job *j, const struct ed25519_signer *key, struct buf *ret_note, struct err *err)
{
    const struct owner_record *o = &j->next.record;
    if (j->root != NULL && !team_is_holder(j->root, o->owner, o->secret_name, key->public))
        return err_set(err, ERR_POLICY, "your key is not a holder of this secret");

    (void)team_find_signer(j->root, o->owner, o->secret_name, key->public, &j->next.signed_by);
    return owner_record_sign(&j->next, key, ret_note, err);
}

static int sign_record(struct job *j, struct operands paths, struct err *err)
{
    struct user_key key = {0};
    CLEANUP(buf_done) struct buf note = {0};
    if (j->config != NULL)
        TRY(load_root(j, err));
    TRY(read_files(j, paths, err));
    TRY(make_record(j, err));

    TRY(user_key_open(j->key, &key, err));
    int rc = sign_as_holder(j, &key.signer, &note, err);
    user_key_close(&key);

    TRY(rc);
    return file_write(j->out, buf_view(&note), 0644, err);
}

static int print_result(const struct job *j)
{
    struct buf out = {.max = OUTPUT_MAX + ERR_TEXT_MAX};
    if (j->json) {
        struct json json = json_begin(&out);
        json_number(&json, "number", j->next.version);
        json_number(&json, "removed_below", j->next.record.bounds.removed_below);
        json_number(&json, "withdrawn_below", j->next.record.bounds.withdrawn_below);
        json_flag(&json, "needs_policy_role", j->approval.code != 0);
        json_close(&json, '}');
    } else {
        buf_printf(&out, "Signed record %" PRIu64 ". It takes effect when the nodes have it.\n", j->next.version);
        if (j->approval.code != 0)
            buf_printf(&out, "The policy role must sign it too, because %s.\n", j->approval.text);
    }

    return cli_print(&out);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct job *j = arguments;
    const bool closes = j->removes || j->before != NULL || j->destroys;
    if (j->key == NULL || j->out == NULL)
        return cli_usage("document record: --key and --out are required");
    if (closes == j->restores)
        return cli_usage("document record: give either --restore, or any of --remove, --before and --destroy");

    int result = sign_record(j, operands, err);
    if (result == 0)
        result = print_result(j);

    for (size_t i = 0; i < j->count; i++)
        document_unref(j->envelopes[i]);
    document_unref(j->previous);
    document_unref(j->root);
    return result;
}

static const struct command_option options[] = {
    OPTION_FLAG(struct job, removes, "remove", "Remove all versions."),
    OPTION_TEXT(struct job, before, "before", "N", "Withdraw the versions that are older than N."),
    OPTION_FLAG(struct job, restores, "restore", "Undo the record in FILE."),
    OPTION_FLAG(struct job, destroys, "destroy",
                "Have the nodes delete the closed versions at once, and not after the recovery window."),
    OPTION_TEXT(struct job, key, "key", "KEY", "The key of the owner, or of a holder in that team."),
    OPTION_CONFIG(struct job, config),
    OPTION_TEXT(struct job, out, "out", "FILE",
                "The secret's record. The new one follows the one that is there, so always use the same file."),
    OPTION_JSON(struct job, json),
};

const struct command command_document_record = {
    .operands = "ENVELOPE... --key KEY --out FILE",
    .operands_min = 1,
    .operands_max = CLI_LIST_MAX,
    COMMAND_OPTIONS(struct job, options),
    .description =
        "This is `enfilade secret rm`, `withdraw` and `restore` for an envelope that is kept in a file, such as one "
        "without a name. Give the envelopes of one secret, including the newest. "
        "For a team's secret, give --config, whose root lists the holders. No default configuration is used.",
    .notes = "Put FILE into a configuration server's documents directory, or run `enfilade network publish FILE`. If "
             "the command says that the policy role must sign too, its holders first run `enfilade document sign` on "
             "FILE.\n\n" USER_KEY_HELP,
    .example = "enfilade document record db.note --remove --key owner.pem --out record-db.note",
    .locks_memory = true,
    .run = run,
};
