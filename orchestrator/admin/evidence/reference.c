/* reference: `enfilade policy reference`, which prints a policy factor that matches some evidence or an image. */
#include "orchestrator/admin/evidence/reference.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/suggest.h"
#include "orchestrator/admin/evidence/expectation.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/evidence/evidence_file.h"
#include <fnmatch.h>
#include <jansson.h>
#include <string.h>

static const char help[] =
    "enfilade policy reference --from FILE [--format F] [--at UNIX] [--trust-given]\n"
    "\n"
    "Prints an `evidence:` factor for a policy. The factor never allows a weakness that is refused by default.\n"
    "If the evidence has one, a comment says what you would have to allow.\n"
    "\n"
    "  --from FILE     The input. It can be evidence (a file, or a directory with its parts), a measurement that\n"
    "                  was computed for an image (hex, base64 or JSON), or a signed manifest (*.xml). Repeat\n"
    "                  the option for several manifests.\n"
    "  --format F      The format of a computed measurement.\n"
    "  --at UNIX       The time at which certificates must be valid, in seconds since 1970. Default: now.\n"
    "  --trust-given   Trust the roots and keys in the directory, as `evidence verify` does.\n";

struct request {
    struct cli_list from;
    const char *format, *at;
    bool trust_given;
    uint64_t now_ms;
    struct evidence_file x;
    struct buf out;
};

static void write_warning(void *out, const char *code, const char *subject, const char *text)
{
    (void)code;
    (void)subject;
    buf_printf(out, "  # warning: %s\n", text);
}

/* A factor that still lacks a required key cannot be parsed here. `policy lint` prints the same warnings later. */
static void write_warnings(struct buf *out)
{
    struct expectation w = {.policy = NULL};
    struct err unread = {.code = 0};
    if (expectation_parse(&w, buf_view(out), "factor", &unread) == 0)
        boot_pcrs_check(&w.reference, write_warning, out);
    expectation_done(&w);
}

/* Takes over the reference to `values`. */
static int write_factor(struct request *r, const struct evidence_format *f, json_t *values, struct err *err)
{
    bool is_named = false;
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++)
        is_named |= (rule->flags & RULE_IDENTIFIES) != 0 && json_object_get(values, rule->key) != NULL;
    suggest_write(f, values, &r->out);
    json_decref(values);
    write_warnings(&r->out);
    if (is_named)
        return 0;
    return err_set(
        err, ERR_USAGE,
        "%s: expected exactly one measurement of format %s; if the evidence has several parts, give its directory",
        r->from.at[0], f->name);
}

static void write_hints(const struct evidence_format *f, const struct claims *c, struct buf *out)
{
    for (size_t i = 0; i < c->caveat_count; i++) {
        const struct caveat *caveat = c->caveats[i];
        bool is_allowable = false;
        for (size_t j = 0; f->allowable != NULL && f->allowable[j] != NULL; j++)
            is_allowable |= f->allowable[j] == caveat;
        /* Nodes may have the collateral or the key. */
        if (caveat->check == CHECK_COLLATERAL || caveat == &caveat_unknown_key)
            continue;
        buf_printf(out, is_allowable ? "  # refused without allow: [%s]: %s\n" : "  # always refused (%s): %s\n",
                   caveat->name, caveat->words);
    }
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++) {
        struct explanation found = {"", ""};
        if (rule->check != CHECK_TIME && !match_default(rule, c, &found))
            buf_printf(out, "  # refused without %s: %s\n", rule->key, found.actual);
    }
}

static int of_evidence(struct request *r, struct err *err)
{
    const struct evidence_format *f = r->x.format;
    struct verification q = evidence_file_inquiry(&r->x, r->now_ms, err);
    if (r->trust_given)
        TRY(evidence_file_trust(&r->x, err));
    if (evidence_verify(f, &q) != 0)
        fprintf(stderr, "enfilade: these values are not verified: %s\n", err->text);
    int rc = write_factor(r, f, suggest_of_claims(f, &q.claims), err);
    write_hints(f, &q.claims, &r->out);
    claims_done(&q.claims);
    return rc;
}

/* Reports invalid JSON as such, and not as a text without a measurement. */
static int check_text(const char *path, struct bytes text, struct err *err)
{
    json_error_t fault;
    if (text.len == 0 || memchr(text.p, '{', text.len) == NULL || memchr(text.p, 0, text.len) != NULL)
        return 0;
    json_t *json = json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES, &fault);
    if (json == NULL)
        return err_set(err, ERR_USAGE, "%s: line %d: not JSON: %s", path, fault.line, fault.text);
    json_decref(json);
    return 0;
}

static int write_reference(struct request *r, struct err *err)
{
    const char *path = r->from.at[0];
    const struct evidence_format *f;
    struct bytes text;
    TRY(expectation_format(r->format, &f, err));
    TRY(expectation_time(r->at, &r->now_ms, err));
    if (fnmatch("*.@(xml|swidtag)", path, FNM_EXTMATCH | FNM_CASEFOLD) == 0)
        return expectation_from_manifests(r->from.at, r->now_ms, &r->out, err);
    if (r->from.count > 1)
        return err_set(err, ERR_USAGE, "--from: only manifests can be given several times");
    int rc = evidence_file_open(&r->x, path, NULL, err);
    if (rc == 0 && f != NULL && f != r->x.format)
        return err_set(err, ERR_USAGE, "%s is of format %s, not %s", path, r->x.format->name, f->name);
    if (rc != ERR_USAGE || r->x.folder != NULL)
        return rc == 0 ? of_evidence(r, err) : rc;
    if (f == NULL)
        return err_set(err, rc, "%s: not evidence of a known format; a computed measurement needs --format", path);
    TRY(evidence_file_read(&r->x, path, &text, err));
    TRY(check_text(path, text, err));
    return write_factor(r, f, suggest_of_text(f, text), err);
}

int policy_reference(int argc, char **argv)
{
    struct request r = {.format = NULL};
    struct cli_list words = {.count = 0};
    struct err err = {.code = 0};
    const struct cli_option options[] = {
        {"from", .list = &r.from},
        {"format", .value = &r.format},
        {"at", .value = &r.at},
        {"trust-given", .flag = &r.trust_given},
    };
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (r.from.count == 0 || words.count > 0)
        return cli_usage("policy reference needs --from FILE");
    buf_init(&r.out, SUGGEST_MAX);
    code = write_reference(&r, &err) == 0 ? cli_print(&r.out) : cli_fail(&err, false);
    buf_done(&r.out);
    evidence_file_close(&r.x);
    return code;
}
