/* request_command: `enfilade recover request` and `show`. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/crypto/note_keys.h"
#include "common/documents/recovery.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/secret/recover/request_summary.h"
#include "orchestrator/admin/key/recovery_key.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/client/path.h"
#include <string.h>
#include <unistd.h>

struct requesting {
    size_t left_out_count; /* of the wanted secrets, which have no recovery shares */
    const char *out, *reason;
    struct operands sources;
    struct cli_list secrets, owners;
    bool asks_passphrase, json;

    struct note_key owner_keys[CLI_LIST_MAX];
    bool is_found[CLI_LIST_MAX]; /* for each of `secrets` */
    struct envelope_index index;
    struct buf blocks, text;
    bool is_hybrid;
    struct opened_recovery_key key;
};

static bool is_of_owner(void *arg, const struct envelope_header *header)
{
    const struct requesting *q = arg;
    return q->owners.count == 0 || note_keys_find(q->owner_keys, q->owners.count, header->owner) != NULL;
}

static int verify(void *arg, const struct indexed_envelope *e, struct err *err)
{
    const struct requesting *q = arg;
    struct note_key owner;
    int rc = recovery_request_find_owner(e->note, e->document, &owner, err);
    if (rc == 0)
        rc = envelope_index_check_signer(&q->index, e->document, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", e->path);
    return 0;
}

static bool is_selected_by(const struct document *d, const char *wanted)
{
    const size_t len = strlen(wanted);
    if (len > 0 && wanted[len - 1] == '/')
        return strncmp(d->envelope.secret_name, wanted, len) == 0;
    return str_equal(recovery_request_name_of(d), wanted) || str_equal(d->name, wanted);
}

static int add_envelope(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct requesting *q = arg;
    const bool has_shares = e->document->envelope.recovery.count > 0;
    bool is_wanted = q->secrets.count == 0;
    for (size_t i = 0; i < q->secrets.count; i++) {
        const bool is_selected = is_selected_by(e->document, q->secrets.at[i]);
        q->is_found[i] |= is_selected && has_shares;
        is_wanted |= is_selected;
    }

    q->left_out_count += is_wanted && !has_shares;
    if (is_wanted && !has_shares)
        (void)fprintf(stderr, "enfilade: %s cannot be recovered, because it is not sealed to recovery keys\n",
                      recovery_request_name_of(e->document));
    if (!is_wanted || !has_shares)
        return 0;

    q->is_hybrid |= e->document->envelope.is_hybrid;
    recovery_request_add_envelope(e->note, &q->blocks);
    if (!buf_ok(&q->blocks))
        return err_set(err, ERR_USAGE, "the request exceeds 1 GiB: divide it with --secret");
    return 0;
}

static int collect(struct requesting *q, struct err *err)
{
    for (size_t i = 0; i < q->owners.count; i++)
        if (note_key_parse(q->owners.at[i], &q->owner_keys[i], err) != 0)
            return err_wrap(err, ERR_USAGE, "--owner");

    for (size_t i = 0; i < q->sources.count; i++)
        TRY(envelope_index_add_path(&q->index, q->sources.at[i], err));
    TRY(envelope_index_each(&q->index, NULL, is_of_owner, add_envelope, q, err));

    for (size_t i = 0; i < q->secrets.count; i++)
        if (!q->is_found[i])
            return err_set(err, ERR_NOT_FOUND, "no envelope with recovery shares matches --secret %s",
                           q->secrets.at[i]);
    if (q->blocks.len == 0)
        return err_set(err, ERR_NOT_FOUND, "no envelope with recovery shares was found");
    return 0;
}

static int write_request(struct requesting *q, struct recovery_request *r, struct err *err)
{
    const struct path key = path_in(q->out, RECOVER_REQUEST_KEY);
    *r = (struct recovery_request){.created_ms = cli_now_s_ms(), .envelopes = buf_view(&q->blocks)};
    WORDS_COPY(r->reason, q->reason);

    TRY(recovery_key_create(&(struct recovery_key_source){key.text, NULL}, q->is_hybrid, q->asks_passphrase, &q->key,
                            err));
    memcpy(r->key, q->key.private.point, EC_POINT_LEN);
    if (q->is_hybrid) {
        TRY(mlkem_public(q->key.private.mlkem_seed, r->mlkem, err));
        r->mlkem_len = MLKEM_PUBLIC_LEN;
    }

    recovery_request_write(r, &q->text);
    if (!buf_ok(&q->text))
        return err_set(err, ERR_USAGE, "the request exceeds 1 GiB: divide it with --secret");

    TRY(recovery_request_parse(buf_view(&q->text), r, err));
    TRY(request_summary_print(r, q->json ? SUMMARY_JSON : SUMMARY_TEXT, stdout, err));
    return file_write(path_in(q->out, RECOVER_REQUEST_FILE).text, buf_view(&q->text), 0644, err);
}

static int make_request(struct requesting *q, struct err *err)
{
    TRY(collect(q, err));
    TRY(file_make_folder(q->out, 0700, err));
    if (!path_is_empty_directory(q->out))
        return err_set(err, ERR_USAGE, "%s is not empty: name a new directory, because each request has its own key",
                       q->out);

    struct recovery_request r;
    int rc = write_request(q, &r, err);
    if (rc != 0)
        (void)unlink(path_in(q->out, RECOVER_REQUEST_KEY).text);
    if (rc == 0 && !q->json)
        printf("\nSend %s/" RECOVER_REQUEST_FILE
               " to the holders, and tell them its fingerprint over another channel:\n%s\n",
               q->out, r.fingerprint);
    if (rc == 0 && q->left_out_count > 0)
        return err_set(err, ERR_NOT_FOUND,
                       "the request is written and can be used, but lacks the secrets that are named above: %zu. "
                       "--secret selects only others",
                       q->left_out_count);
    return rc;
}

static bool is_reason(const char *text)
{
    size_t len = 0;
    while (text[len] >= ' ' && text[len] <= '~')
        len++;
    return text[len] == '\0' && len > 0 && len <= RECOVERY_REASON_MAX && text[len - 1] != ' ';
}

static int run_request(void *arguments, struct operands operands, struct err *err)
{
    struct requesting *q = arguments;
    if (q->out == NULL || q->reason == NULL)
        return err_set(err, ERR_USAGE, "recover request: --out and --reason are required");
    if (!is_reason(q->reason))
        return err_set(err, ERR_USAGE,
                       "recover request: --reason takes 1 to 200 printable ASCII characters, with no space at the end");

    q->sources = operands;
    q->index.verify = verify;
    buf_init(&q->blocks, RECOVERY_REQUEST_MAX);
    buf_init(&q->text, RECOVERY_REQUEST_MAX);
    int rc = make_request(q, err);

    recovery_key_close(&q->key);
    envelope_index_done(&q->index);
    buf_done(&q->blocks);
    buf_done(&q->text);
    return rc;
}

static const struct command_option request_options[] = {
    OPTION_TEXT(struct requesting, out, "out", "DIR", "A new directory for the request and its key."),
    OPTION_TEXT(struct requesting, reason, "reason", "TEXT",
                "What the holders should know, in up to 200 ASCII characters."),
    OPTION_LIST(struct requesting, secrets, "secret", "NAME",
                "Only this secret: a name, an id, or a prefix that ends with a slash. Can be repeated."),
    OPTION_LIST(struct requesting, owners, "owner", "VKEY",
                "Only the secrets of this owner, as client.yaml and the policy name it. Can be repeated."),
    OPTION_FLAG(struct requesting, asks_passphrase, "passphrase", "Encrypt the request's key."),
    OPTION_JSON(struct requesting, json),
};

static const char request_description[] =
    "A SOURCE is an envelope, or a directory such as `recover export` writes. The current version of each secret is "
    "requested. Send DIR/" RECOVER_REQUEST_FILE
    " to the holders, and tell them its fingerprint over another channel. DIR/" RECOVER_REQUEST_KEY
    " decrypts their contributions, and stays on this machine. The command needs no network.";

const struct command command_recover_request = {
    .operands = "SOURCE... --out DIR --reason TEXT",
    .operands_min = 1,
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct requesting, request_options),
    .description = request_description,
    .example = "enfilade recover request exported --secret shop/db --out request --reason 'All nodes are lost'",
    .locks_memory = true,
    .run = run_request,
};

struct showing {
    bool json;
};

static int run_show(void *arguments, struct operands operands, struct err *err)
{
    const struct showing *s = arguments;
    struct recovery_request r;
    CLEANUP(buf_done) struct buf text = {0};
    TRY(recovery_request_read(operands.at[0], &text, &r, err));
    return request_summary_print(&r, s->json ? SUMMARY_JSON : SUMMARY_TEXT, stdout, err);
}

static const struct command_option show_options[] = {OPTION_JSON(struct showing, json)};

const struct command command_recover_show = {
    .operands = "REQUEST",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct showing, show_options),
    .description = "Read this before you contribute. Only --json also prints the request's fingerprint.",
    .example = "enfilade recover show request.txt",
    .run = run_show,
};
