/* verify: verifies one piece of evidence as a node would, and prints the verdict as JSON. */
#include "orchestrator/admin/commands/policy/evidence/verify.h"
#include "common/base/cleanup.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/suggest.h"
#include "orchestrator/admin/commands/policy/evidence/expectation.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/evidence/evidence_file.h"
#include <string.h>

#define ITEMS_MAX (256u * 1024u * 1024u)

struct verify_command {
    const char *format, *at, *nonce_hex, *policy, *collateral, *vmpl;
    bool trust_given, json;
    struct cli_list tcb;

    struct match_overrides overrides;
    struct bytes nonce;
    struct evidence_file x;
    struct expectation wanted;
    struct message *items;
    struct verification q;
    struct err *err;
};

/* Expired collateral counts as genuine, because the policy decides whether to accept it. */
static bool is_genuine(const struct verify_command *t, size_t i, struct piece *item, struct collateral_label *label,
                       struct err *why)
{
    int rc = piece_view(&t->items->pieces.pieces.at[i], item, why);
    if (rc == 0)
        rc = evidence_endorse(item, t->q.now_ms, label, why);
    return rc == 0 || rc == ERR_EXPIRED;
}

static bool find_item(const void *arg, const char *name, struct piece *ret)
{
    const struct verify_command *t = arg;
    for (size_t i = 0; i < t->items->pieces.pieces.count; i++) {
        struct collateral_label label = {.name = ""};
        if (is_genuine(t, i, ret, &label, NULL) && str_equal(label.name, name))
            return true;
    }
    return false;
}

static void warn_of_unused_items(struct verify_command *t)
{
    for (size_t i = 0; i < t->items->pieces.pieces.count; i++) {
        struct err why = {0};
        if (!is_genuine(t, i, &(struct piece){.count = 0}, &(struct collateral_label){.name = ""}, &why))
            (void)fprintf(stderr, "enfilade: %s: item %zu is not used: %s\n", t->collateral, i + 1, why.text);
    }
}

static int read_items(struct verify_command *t)
{
    CLEANUP(buf_done) struct buf file;
    int rc = file_read(t->collateral, ITEMS_MAX, &file, t->err);
    if (rc == 0)
        rc = message_unpack(MESSAGE_PIECES, buf_view(&file), &t->items, t->err);

    if (rc == 0)
        warn_of_unused_items(t);
    t->q.collateral = (struct collateral){.find = find_item, .arg = t};
    if (rc != 0)
        return err_wrap(t->err, rc, "%s", t->collateral);
    return 0;
}

static int read_nonce(struct verify_command *t)
{
    t->nonce = jose_hex(&t->x.owner, t->nonce_hex);
    if (t->nonce.len == 0)
        return err_set(t->err, ERR_USAGE, "--nonce: must be bytes in hex");

    uint8_t *field = verification_alloc(&t->x.owner, 64);
    if (field != NULL && t->x.format->binding == BY_FIELD && t->nonce.len < 64)
        t->nonce = BYTES(memcpy(field, t->nonce.p, t->nonce.len), 64);
    return 0;
}

static int read_policy(struct verify_command *t)
{
    TRY(expectation_read(&t->wanted, t->policy, t->err));
    if (!evidence_is_asked(&t->wanted.all, t->x.format))
        return err_set(t->err, ERR_USAGE, "%s asks for no evidence of format %s", t->policy, t->format);
    if (evidence_anchors(&t->wanted.all, t->x.format, &t->x.anchors) != 0)
        return err_set(t->err, ERR_USAGE, "%s has too many keys: give one stage's factor", t->policy);
    return 0;
}

static int prepare(struct verify_command *t, const char *folder)
{
    const struct evidence_format *f;
    t->q = evidence_file_inquiry(&t->x, 0, t->err);
    t->overrides.tcb = t->tcb.at;
    t->overrides.tcb_count = t->tcb.count;
    TRY(expectation_format(t->format, &f, t->err));
    TRY(expectation_time(t->at, &t->q.now_ms, t->err));
    TRY(evidence_file_open(&t->x, folder, f, t->err));

    if (t->vmpl != NULL)
        TRY(text_u64(t->vmpl, "--allow-vmpl", 0, 3, &t->overrides.vmpl, t->err));
    if (t->nonce_hex != NULL)
        TRY(read_nonce(t));
    if (t->policy != NULL)
        TRY(read_policy(t));
    if (t->collateral != NULL)
        TRY(read_items(t));

    if (t->overrides.no_collateral)
        t->q.collateral = (struct collateral){.find = NULL};

    if (t->trust_given)
        TRY(evidence_file_trust(&t->x, t->err));
    return 0;
}

static int note(struct verify_command *t, enum check passed, enum check failed, const struct explanation *found)
{
    if (failed == CHECK_NONE)
        return verification_record(&t->q, passed, 0);
    return verification_record(&t->q, failed,
                               err_set(t->err, ERR_EVIDENCE, "expected %s; found: %s", found->expected, found->actual));
}

static int check_against(struct verify_command *t, const struct reference *want)
{
    struct explanation found = {"", ""};
    claims_done(&t->q.claims);
    t->q.wanted = want;
    TRY(evidence_verify(t->x.format, &t->q));

    if (t->nonce.len > 0)
        TRY(REQUIRE(&t->q, NONCE, claims_check_nonce(&t->q.claims, t->nonce) == 0,
                    "it is bound to another nonce, or to none"));

    enum check failed = match_claims(t->x.format, want, &t->q.claims, &t->overrides, &found);
    return note(t, want != NULL ? CHECK_POLICY : CHECK_DEBUG, failed, &found);
}

/* Skips the factors that do not concern this format. */
static int check_tree(struct verify_command *t, const struct factor *f)
{
    int rc = 0;
    if (f->kind == FACTOR_LEAF)
        return check_against(t, f->terms);
    for (size_t i = 0; i < f->child_count; i++) {
        if (!evidence_is_asked(&f->children[i], t->x.format))
            continue;
        rc = check_tree(t, &f->children[i]);
        if ((rc != 0) == (f->kind == FACTOR_ALL))
            break;
    }
    return rc;
}

static int check_manifest(struct verify_command *t, const char *path)
{
    CLEANUP(buf_done) struct buf text = {.max = SUGGEST_MAX};
    int rc = expectation_from_manifests(LIST_OF(path), t->q.now_ms, &text, t->err);
    if (rc == 0 || rc == ERR_EVIDENCE)
        rc = verification_record(&t->q, CHECK_MANIFEST, rc);
    TRY(rc);

    CLEANUP(expectation_done) struct expectation w = {.policy = NULL};
    struct explanation found = {"", ""};
    TRY(expectation_parse(&w, buf_view(&text), path, t->err));
    return note(t, CHECK_MEASUREMENT, match_values(&w.references[0], &t->q.claims, &found), &found);
}

static int check_all(struct verify_command *t, const char *folder)
{
    const char **path;
    TRY(prepare(t, folder));
    if (t->policy != NULL)
        TRY(check_tree(t, &t->wanted.all));
    else
        TRY(check_against(t, NULL));

    TRY(evidence_file_list(&t->x, t->x.format->manifests, &path, t->err));
    for (; *path != NULL; path++)
        TRY(check_manifest(t, *path));
    return 0;
}

bool verify_print(json_t *head, const struct evidence_format *f, const struct claims *c)
{
    json_t *caveats = json_array();
    bool ok = true;
    for (size_t i = 0; i < c->caveat_count; i++)
        ok &= json_array_append_new(caveats, json_string(c->caveats[i]->name)) == 0;

    ok &= json_object_update_new(
              head, json_pack("{sssosO}", "format", f->name, "caveats", caveats, "claims", c->fields)) == 0;
    ok = ok && json_dumpf(head, stdout, JSON_ENSURE_ASCII | JSON_INDENT(2)) == 0 && putchar('\n') != EOF;
    json_decref(head);
    return ok;
}

static int print_verdict(const struct verify_command *t, bool accepts)
{
    const struct claims *c = &t->q.claims;
    json_t *checks = json_object();
    for (enum check k = CHECK_FORMAT; k < CHECK_COUNT; k++)
        if (k == c->failed || (c->passed >> k & 1) != 0)
            (void)json_object_set_new(checks, check_code(k), json_boolean(k != c->failed));

    json_t *head = json_pack("{ssssso?so}", "verdict", accepts ? "accept" : "reject", "reason", check_code(c->failed),
                             "text", json_string(accepts ? "" : t->err->text), "checks", checks);
    if (!verify_print(head, t->x.format, c))
        return EXIT_INTERNAL;
    return accepts ? EXIT_DONE : EXIT_DENIED;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct verify_command *t = arguments;
    if (t->format == NULL || t->at == NULL)
        return err_set(err, ERR_USAGE, "evidence verify needs --format and --at");
    t->err = err;

    int result = check_all(t, operands.at[0]);
    if (result == 0 || t->q.claims.failed != CHECK_NONE) {
        result = print_verdict(t, result == 0);
    } else {
        result = result == ERR_NOMEM ? ERR_NOMEM : ERR_USAGE;
        err->code = result;
    }

    claims_done(&t->q.claims);
    message_free(t->items);
    expectation_done(&t->wanted);
    evidence_file_close(&t->x);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct verify_command, format, "format", "F",
                "One of tpm2, snp, tdx, sgx, nitro, nitrotpm, cca, psa, ear, jwt, azure and nvidia."),
    OPTION_TEXT(struct verify_command, at, "at", "UNIX", "The time of the verification, in seconds since 1970."),
    OPTION_TEXT(struct verify_command, nonce_hex, "nonce", "HEX", "The value that the evidence must be bound to."),
    OPTION_TEXT(struct verify_command, policy, "policy", "FILE",
                "A policy, or one factor as `policy reference` prints it."),
    OPTION_TEXT(struct verify_command, collateral, "collateral", "FILE",
                "Use this output of enfilade-collateral instead of the collateral in DIR."),
    OPTION_FLAG(struct verify_command, trust_given, "trust-given",
                "Also trust root*.pem, ak_pub.pem, iak_pub.pem, verifier_pub.pem and platform_key.jwk in DIR."),
    OPTION_LIST(struct verify_command, tcb, "allow-tcb", "STATUS",
                "Also accept this Intel TCB status. Can be repeated."),
    OPTION_TEXT(struct verify_command, vmpl, "allow-vmpl", "N", "Accept a VMPL up to N."),
    OPTION_FLAG(struct verify_command, overrides.debug, "allow-debug", "Accept a TEE that can be debugged."),
    OPTION_FLAG(struct verify_command, overrides.no_collateral, "no-collateral",
                "Verify only signatures and certificates."),
    OPTION_JSON(struct verify_command, json),
};

const struct command command_evidence_verify = {
    .operands = "--format F --at UNIX DIR",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct verify_command, options),
    .description =
        "Verifies the evidence in DIR, which has one file for each part, against the built-in vendor roots. Without a "
        "policy, debugging must be off, the VMPL 0, the TCB UpToDate and Intel's collateral complete. The result is "
        "always JSON, with the keys verdict, reason, text, checks, format, caveats and claims.",
    .example = "enfilade evidence verify --format snp --at \"$(date +%s)\" evidence/snp",
    .exit_codes = "0 accepted, 2 usage or unreadable input, 3 rejected.",
    .run = run,
};
