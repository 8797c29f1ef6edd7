/* build_sign: `enfilade build sign`, which signs a statement and publishes it. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/collateral/collateral_builds.h"
#include "common/evidence/boot_pcrs.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/builds/build_values.h"
#include "orchestrator/admin/commands/policy/evidence/expectation.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/remote/build_nodes.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/shell_word.h"
#include <inttypes.h>
#include <string.h>

#define UNNAMED_SIGNER "builder" /* nodes compare only the key */

struct signing {
    const char *format, *expires, *network, *out;
    struct build_login login;
    struct cli_list values, files;
    struct boot_image_options boot;
    bool json;

    struct build_statement statement;
    struct buf lines, note;
    struct remote *remote; /* NULL with --network */
    bool has_policies;
    size_t stored_count;
};

static int describe(struct signing *s, struct operands operands, struct err *err)
{
    struct build_statement *b = &s->statement;
    uint64_t span_ms = 0;
    TRY(cli_value(text_name(operands.at[0], "NAME", err), err));
    TRY(cli_value(text_u64(operands.at[1], "VERSION", 1, INT64_MAX, &b->version, err), err));
    if (s->expires != NULL)
        TRY(lifetimes_parse_span(s->expires, &span_ms, err));

    TRY(expectation_format(s->format, &b->format, err));
    TRY(build_values_collect(&s->values, &s->files, &s->boot, &b->format, &s->lines, err));

    WORDS_COPY(b->name, operands.at[0]);
    b->values = buf_view(&s->lines);
    b->issued_ms = cli_now_s_ms();
    b->expires_ms = s->expires != NULL ? b->issued_ms + span_ms : BUILD_NEVER_MS;
    return 0;
}

static int open_network(struct signing *s, struct err *err)
{
    if (s->network != NULL) {
        TRY(secret_setup(err));
        TRY(user_key_open(s->login.key, &s->login.own_key, err));
        return cli_value(text_name(s->network, "--network", err), err);
    }

    TRY(build_nodes_connect(&s->login, &s->remote, err));
    if (s->remote->key == NULL)
        return err_set(err, ERR_USAGE, "the configuration has no key: give --key");
    return 0;
}

static void warn_if_useless(void *statement, const struct reference *want)
{
    const struct build_statement *b = statement;
    const struct build_terms *t = want->builds;
    if (want->known != b->format || !str_equal(t->name, b->name) || !build_terms_name_signer(t, b->signer.public))
        return;

    if (b->version < t->least_version)
        (void)fprintf(stderr, "enfilade: warning: a policy requires version %" PRIu64 " or higher\n", t->least_version);
    for (size_t i = 0; i < t->measure_count; i++)
        if (!build_statement_lists(b, t->measures[i].key, NULL))
            (void)fprintf(stderr, "enfilade: warning: a policy also requires a value for %s\n", t->measures[i].key);

    const uint32_t read = boot_pcrs_read(want), additions = 1u << 12 | 1u << 13;
    if ((read & 1u << 11) != 0 && (read & additions) != additions)
        (void)fprintf(stderr, "enfilade: warning: a policy admits this build with any addition to its command line or "
                              "initramfs. Make it read PCRs 12 and 13 too\n");
}

/* The output of systemd-measure has no PCR 4. */
static void warn_without_policies(const struct build_statement *b)
{
    const bool has_program = build_statement_lists(b, "pcrs.4", NULL) || build_statement_lists(b, "pcrs.2", NULL);
    if (build_statement_lists(b, "pcrs.11", NULL) && !has_program)
        (void)fprintf(stderr,
                      "enfilade: warning: the statement has no pcrs.4, so it admits nothing under a policy that "
                      "has pcrs.4 in `measures`. For such a policy, give the image itself to --from\n");
}

static int write_note(struct signing *s, const struct user_key *key, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = BUILD_STATEMENT_MAX};
    build_statement_write(&s->statement, &text);
    if (!buf_ok(&text))
        return err_set(err, ERR_USAGE, "the values do not fit into one statement");

    return note_sign_by(buf_view(&text), s->statement.signer.name, &key->signer, &s->note, err);
}

static int sign(struct signing *s, struct err *err)
{
    struct build_statement *b = &s->statement;
    const struct user_key *key = s->remote != NULL ? s->remote->key : &s->login.own_key;
    const struct note_key *listed =
        s->remote != NULL ? collateral_builds_signer(s->remote->shelf, b->name, key->signer.public) : NULL;
    WORDS_COPY(b->network, s->remote != NULL ? s->remote->network : s->network);
    TRY(note_key_make(listed != NULL ? listed->name : UNNAMED_SIGNER, key->signer.public, &b->signer));

    if (s->remote != NULL)
        TRY(build_nodes_find_same(s->remote, b, &s->note, err));
    if (s->note.len == 0)
        TRY(write_note(s, key, err));
    return build_statement_peek(buf_view(&s->note), b, err);
}

static int sign_and_publish(struct signing *s, struct err *err)
{
    TRY(sign(s, err));
    if (!s->has_policies)
        warn_without_policies(&s->statement);

    if (s->out != NULL)
        TRY(file_write(s->out, buf_view(&s->note), 0644, err));
    if (s->remote == NULL)
        return 0;

    collateral_builds_each(s->remote->shelf, warn_if_useless, &s->statement);
    return build_nodes_publish(s->remote, buf_view(&s->note), &s->stored_count, err);
}

static int sign_build(struct signing *s, struct operands operands, struct err *err)
{
    TRY(describe(s, operands, err));
    TRY(open_network(s, err));
    s->has_policies = s->remote != NULL && remote_sync(s->remote, NULL) == 0; /* publishing reports each failure */
    int rc = sign_and_publish(s, err);
    if (rc == ERR_REFUSED)
        return err_wrap(err, rc, "no current policy lists this key in `builds.signers`, or it is revoked");
    return rc;
}

static int report(const struct signing *s)
{
    const struct build_statement *b = &s->statement;
    uint8_t hash[HASH_LEN];
    struct diagnostics_output o;
    diagnostics_output_begin(&o, s->json);
    if (s->json) {
        sha256(b->text, hash);
        json_text(o.json, "name", b->name);
        json_number(o.json, "version", b->version);
        json_text(o.json, "format", b->format->name);
        json_hex(o.json, "hash", BYTES_OF(hash));
        json_number(o.json, "nodes", s->stored_count);
    } else {
        buf_printf(&o.out, "%s %" PRIu64 " (%s) is signed", b->name, b->version, b->format->name);
        if (s->remote != NULL)
            buf_printf(&o.out, ", and all %zu nodes have it\n", s->stored_count);
        else
            buf_printf(&o.out, "; publish it with `enfilade collateral import %s`\n", shell_word(s->out).text);
    }
    return diagnostics_output_print(&o);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct signing *s = arguments;
    if ((s->login.invitation != NULL) + (s->login.config != NULL) + (s->network != NULL) > 1)
        return err_set(err, ERR_USAGE, "build sign: give only one of --invitation, --config and --network");
    if ((s->login.invitation != NULL || s->network != NULL) && s->login.key == NULL)
        return err_set(err, ERR_USAGE, "build sign: --invitation and --network require --key");
    if (s->network != NULL && s->out == NULL)
        return err_set(err, ERR_USAGE, "build sign: --network publishes nothing, so it requires --out");

    buf_init(&s->lines, BUILD_STATEMENT_MAX);
    buf_init(&s->note, BUILD_STATEMENT_MAX);
    int result = sign_build(s, operands, err);
    if (result == 0)
        result = report(s);

    remote_close(s->remote);
    user_key_close(&s->login.own_key);
    buf_done(&s->lines);
    buf_done(&s->note);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct signing, format, "format", "FORMAT",
                "The format of the evidence, such as snp, tdx, nitro or tpm2."),
    OPTION_LIST(struct signing, values, "value", "KEY=HEX",
                "A measurement, such as measurement=HEX or pcrs.4=HEX. Can be repeated, also for one KEY."),
    OPTION_LIST(struct signing, files, "from", "FILE",
                "Take the measurements from a unified kernel image, or from the output of `systemd-measure calculate` "
                "or of `enfilade policy reference`. Only the last needs no --format. Can be repeated."),
    BOOT_IMAGE_OPTIONS(struct signing, boot),
    BUILD_LOGIN_OPTIONS(struct signing, login),
    OPTION_TEXT(struct signing, expires, "expires", "SPAN",
                "The statement's lifetime, such as 90d. Default: it never expires."),
    OPTION_TEXT(struct signing, network, "network", "NAME",
                "Only sign, for this network. Publish the --out file with `enfilade collateral import`."),
    OPTION_TEXT(struct signing, out, "out", "FILE", "Write the signed statement to this file."),
    OPTION_JSON(struct signing, json),
};

const struct command command_build_sign = {
    .operands = "NAME VERSION",
    .operands_min = 2,
    .operands_max = 2,
    COMMAND_OPTIONS(struct signing, options),
    .description =
        "A policy with `builds` admits the builds that its signers have signed, so a new image needs no new policy. "
        "NAME is `builds.name` of a policy that lists your key. VERSION is a whole number that rises with each build. "
        "If the policy needs several signers, each runs this command alone. It is safe to run it again.\n"
        "\n"
        "The measurements of a published version cannot be changed. To revoke a version, run `enfilade revoke "
        "NAME@VERSION`.",
    .notes = USER_KEY_HELP,
    .example = "enfilade build sign web 42 --format tpm2 --from image.efi --event-log web-1.log",
    .exit_codes = "0 every node has it, 2 usage, 3 no policy lists the key, 4 a node does not answer, 5 this version "
                  "was published with other measurements.",
    .run = run,
};
