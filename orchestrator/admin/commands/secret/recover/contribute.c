/* contribute: `enfilade recover contribute` opens a holder's shares and encrypts them to the request's key. */
#include "common/base/mutant.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/secret/recover/contribution.h"
#include "orchestrator/admin/commands/secret/recover/recover_options.h"
#include "orchestrator/admin/commands/secret/recover/request_summary.h"
#include "orchestrator/admin/key/recovery_key.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/terminal.h"
#include <ctype.h>
#include <string.h>

#define TYPED_MAX 128u
#define OUTPUT_MAX 1024u

struct contributing {
    struct recovery_key_source source;
    const char *path, *out, *fingerprint;
    bool json;

    struct buf request_text, text;
    struct recovery_request request;
    struct opened_recovery_key key;
    struct secret *wrapping_key;
    size_t share_count, altered_count;
};

/* People read a fingerprint aloud in groups, so spaces, colons, dashes and capitals do not count. */
static bool is_fingerprint(const char *typed, const char *fingerprint)
{
    for (; *typed != '\0'; typed++) {
        if (strchr(" :-", *typed) != NULL)
            continue;
        if (*fingerprint == '\0' || tolower((unsigned char)*typed) != *fingerprint)
            return false;
        fingerprint++;
    }
    return *fingerprint == '\0';
}

static bool ask_for_fingerprint(const struct contributing *c, char ret[TYPED_MAX])
{
    if (c->json || !terminal_is_there())
        return false;
    return terminal_ask("\nIf you agree, type the fingerprint that the requester tells you: ", ret, TYPED_MAX) &&
           ret[0] != '\0';
}

static int confirm(const struct contributing *c, struct err *err)
{
    TRY(request_summary_print(&c->request, SUMMARY_TEXT, c->json ? NULL : stdout, err));

    char typed[TYPED_MAX] = "";
    if (c->fingerprint == NULL && !ask_for_fingerprint(c, typed))
        return err_set(
            err, ERR_USAGE,
            "nothing was contributed. Ask the requester for the fingerprint, and type it or give --fingerprint");

    /* Without this check, whoever replaced the file on its way would get the shares under a key of their own. */
    if (!is_fingerprint(c->fingerprint != NULL ? c->fingerprint : typed, c->request.fingerprint) &&
        !mutant("RECOVERY_REQUEST"))
        return err_set(err, ERR_INTEGRITY,
                       "this is not the request's fingerprint, so nothing was contributed. If you typed it correctly, "
                       "the file is not the one that the requester made");
    return 0;
}

static int add_share(void *arg, const struct requested_envelope *e, struct err *err)
{
    struct contributing *c = arg;
    const int index = recovery_find_share(&e->document->envelope, c->key.private.point);
    const char *name = recovery_request_name_of(e->document);
    if (index >= 0 && e->document->envelope.is_hybrid && c->key.private.mlkem_seed == NULL)
        return err_set(err, ERR_USAGE, "%s is post-quantum: give the other half of your key with --mlkem-key", name);

    struct secret *share = NULL;
    struct err why = {0};
    int rc = 0;
    if (index >= 0)
        rc = recovery_share_open(e->document, (size_t)index, &c->key.private, &share, &why);
    if (rc == ERR_COMMITMENT || rc == ERR_FORMAT) {
        (void)fprintf(stderr, "enfilade: %s is left out: %s\n", name, why.text);
        c->altered_count++;
    } else if (rc != 0) {
        return err_set(err, rc, "%s", why.text);
    }

    contribution_add(c->wrapping_key, share, &c->text);
    c->share_count += share != NULL;
    secret_free(share);
    return 0;
}

static int contribute(struct contributing *c, struct err *err)
{
    if (path_is_file(c->out)) /* it might be the key */
        return err_set(err, ERR_USAGE, "%s exists: name a new file with --out", c->out);

    TRY(recovery_request_read(c->path, &c->request_text, &c->request, err));
    TRY(confirm(c, err));

    TRY(recovery_key_open(&c->source, &c->key, err));
    TRY(contribution_begin(&c->request, c->key.private.point, &c->text, &c->wrapping_key, err));
    TRY(recovery_request_each(&c->request, add_share, c, err));
    contribution_end(&c->text);

    if (c->share_count == 0 && c->altered_count > 0)
        return err_set(err, ERR_INTEGRITY, "none of your shares opens, so nothing was contributed");
    if (c->share_count == 0)
        return err_set(err, ERR_USAGE, "none of the request's envelopes is sealed to this key");
    if (!buf_ok(&c->text))
        return err_nomem(err);
    return file_write(c->out, buf_view(&c->text), 0644, err);
}

static int report(const struct contributing *c)
{
    if (!c->json) {
        printf("\n%s has your shares for %zu of the %zu secrets. Send it to the requester.\n", c->out, c->share_count,
               c->request.count);
        return EXIT_DONE;
    }

    struct buf out;
    buf_init(&out, OUTPUT_MAX + PATH_MAX);
    struct json j = json_begin(&out);
    json_text(&j, "file", c->out);
    json_number(&j, "secrets", c->request.count);
    json_number(&j, "shares", c->share_count);
    json_number(&j, "altered", c->altered_count);
    json_end(&j);
    return cli_print(&out);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct contributing *c = arguments;
    if (c->source.key == NULL || c->out == NULL)
        return err_set(err, ERR_USAGE, "recover contribute: --key and --out are required");

    c->path = operands.at[0];
    buf_init(&c->text, CONTRIBUTION_MAX);
    int result = contribute(c, err);
    if (result == 0)
        result = report(c);
    if (result == 0 && c->altered_count > 0)
        result = err_set(err, ERR_INTEGRITY,
                         "%s can be used, but lacks your shares of the secrets that are named above", c->out);

    secret_free(c->wrapping_key);
    recovery_key_close(&c->key);
    buf_done(&c->text);
    buf_done(&c->request_text);
    return result;
}

static const struct command_option options[] = {
    RECOVER_KEY_ROWS(struct contributing, source),
    OPTION_TEXT(struct contributing, out, "out", "FILE", "Where to write the contribution."),
    OPTION_TEXT(struct contributing, fingerprint, "fingerprint", "HEX",
                "The fingerprint, in place of the question. Read `enfilade recover show REQUEST` first."),
    OPTION_JSON(struct contributing, json),
};

static const char description[] = "The command describes the request, and asks for its fingerprint. Get that from the "
                                  "requester in person or in a call, and never from the message that brought the file. "
                                  "Only the request's key can decrypt your contribution. The command needs no network.";
static const char exit_codes[] = "0 done, 1 internal, 2 usage or no share for this key, 5 a wrong fingerprint or an "
                                 "altered envelope, whose share is left out.";

const struct command command_recover_contribute = {
    .operands = "REQUEST --key KEY --out FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct contributing, options),
    .description = description,
    .example = "enfilade recover contribute request.txt --key recovery.pem --out alice.txt",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
