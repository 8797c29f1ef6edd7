/* build_check: `enfilade build check`, which says before a reboot whether the policies admit an image. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/evidence/boot_pcrs.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/requester.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/evidence/boot_image.h"
#include "orchestrator/admin/commands/policy/evidence/expectation.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/remote/build_nodes.h"
#include "orchestrator/cli/diagnostics.h"
#include <inttypes.h>
#include <string.h>

#define MATCHES_MAX ((size_t)BUILD_SIGNERS_MAX * BUILD_SERIES_MAX)

struct checking {
    const char *file, *format_name, *node_name, *workload;
    struct build_login login;
    struct boot_image_options boot;
    bool json;

    const char *name;
    const struct evidence_format *format;
    struct boot_values image;
    struct remote *remote;
    struct remote_node *node;
    uint64_t version; /* the one that admits the image; 0 until a factor has been checked */
    bool is_by_later_alternative;
    bool misses_boot_program; /* a factor reads only one of PCRs 2 and 4, and this host needs both */
    uint32_t unchecked_pcrs;  /* a bit for each pinned PCR whose value is not known in advance */
    struct err *err;
};

struct matches { /* the statements that list the image's values, for one factor */
    const struct checking *checking;
    const struct build_terms *terms;
    uint64_t versions[MATCHES_MAX]; /* of those that count, once for each signer */
    size_t count;
    struct err why; /* the reason why the last of the others does not count */
};

/* The statement must list every alternative, because the host may boot with or without Secure Boot. */
static bool lists_image(const struct matches *m, const struct build_statement *b)
{
    const struct checking *c = m->checking;
    for (const struct build_measure *wanted = m->terms->measures; wanted < m->terms->measures + m->terms->measure_count;
         wanted++) {
        if (!build_statement_lists(b, wanted->key, NULL))
            return false;
        if (wanted->rule != boot_image_rule(c->format))
            continue;

        for (size_t i = 0; i < c->image.count; i++) {
            if (c->image.at[i].index == wanted->index &&
                !build_statement_lists(b, wanted->key, hex_text(BYTES(c->image.at[i].value, c->image.digest_len)).text))
                return false;
        }
    }
    return true;
}

static void add_match(void *arg, const struct build_statement *b, const struct note_key *signer)
{
    struct matches *m = arg;
    const char *state = build_nodes_state(m->checking->remote, b);
    if (b->format != m->checking->format || !str_equal(b->name, m->terms->name) || !lists_image(m, b))
        return;

    if (!str_equal(state, "valid"))
        (void)err_set(&m->why, ERR_EVIDENCE, "the statement of %s for version %" PRIu64 " is %s", signer->name,
                      b->version, state);
    else if (b->version < m->terms->least_version)
        (void)err_set(&m->why, ERR_EVIDENCE, "version %" PRIu64 " is below a policy's least_version", b->version);
    else if (m->count < MATCHES_MAX)
        m->versions[m->count++] = b->version;
}

static int check_statements(struct checking *c, const struct reference *want, struct err *err)
{
    const struct build_terms *t = want->builds;
    struct matches m = {.checking = c, .terms = t};
    (void)err_set(&m.why, ERR_EVIDENCE,
                  "no statement lists its values. Run `enfilade build sign` with a new version and the same --from, "
                  "--loader, --needed-in and --event-log");

    for (size_t i = 0; i < t->signer_count; i++) {
        name_text series;
        build_statement_series(t->name, want->format, t->signers[i].public, series);
        TRY(build_nodes_each(&(struct build_series){c->remote, c->node, series, &t->signers[i]}, add_match, &m, err));
    }

    /* One version must have enough signers. Statements for different versions do not add up. */
    for (size_t i = 0; i < m.count; i++) {
        unsigned signers = 0;
        for (size_t k = 0; k < m.count; k++)
            signers += m.versions[k] == m.versions[i];
        if (signers >= t->threshold) {
            c->version = m.versions[i];
            return 0;
        }
        (void)err_set(&m.why, ERR_EVIDENCE, "version %" PRIu64 " has %u of the %u signers that a policy requires",
                      m.versions[i], signers, t->threshold);
    }
    return err_set(err, ERR_EVIDENCE, "%s", m.why.text);
}

/* Returns a value that the pin lacks, or NULL. It must list one of the alternatives that have systemd's separator, or
 * one of those that do not. */
static const struct boot_value *find_unpinned(const struct boot_values *image, const struct value_list *pin,
                                              bool is_separated)
{
    const struct boot_value *first = NULL;
    for (const struct boot_value *v = image->at; v < image->at + image->count; v++) {
        if (v->index != pin->index || v->is_separated != is_separated)
            continue;

        first = first != NULL ? first : v;
        for (size_t k = 0; k < pin->count; k++)
            if (bytes_equal(pin->decoded[k], BYTES(v->value, image->digest_len)))
                return NULL;
    }
    return first;
}

static bool is_predicted(const struct boot_values *image, unsigned index)
{
    for (size_t i = 0; i < image->count; i++)
        if (image->at[i].index == index)
            return true;
    return false;
}

/* Appends a sentence for each pin that lacks the image's value. Returns a bit for each that cannot be checked. */
static uint32_t check_pins(const struct checking *c, const struct reference *want, struct buf *faults)
{
    const struct rule_value *pins = &want->terms[boot_image_rule(c->format) - c->format->rules];
    uint32_t unchecked = 0;
    for (const struct value_list *pin = pins->lists; pin < pins->lists + pins->count; pin++) {
        const struct boot_value *lacking = find_unpinned(&c->image, pin, false);
        if (lacking == NULL)
            lacking = find_unpinned(&c->image, pin, true);

        if (lacking != NULL) {
            buf_printf(faults, "; it lists other values for PCR %u. Add %s", pin->index,
                       hex_text(BYTES(lacking->value, c->image.digest_len)).text);
        }
        if (!is_predicted(&c->image, pin->index))
            unchecked |= UINT32_C(1) << pin->index;
    }
    return unchecked;
}

/* Names all that the factor lacks, so that one change is enough. */
static int check_leaf(struct checking *c, const struct factor *leaf, bool *ret_has_build, struct err *err)
{
    const struct reference *want = leaf->terms;
    *ret_has_build = evidence_of(leaf) == c->format && want->builds != NULL && str_equal(want->builds->name, c->name);
    if (!*ret_has_build)
        return 0;

    const uint32_t read = boot_pcrs_read(want);
    c->misses_boot_program |= c->image.boot_pcr == 2 && (read >> 2 & 1) != (read >> 4 & 1);

    CLEANUP(buf_done) struct buf faults = {.max = NOTE_MAX};
    const uint32_t unchecked = check_pins(c, want, &faults);

    const int rc = check_statements(c, want, err);
    if (rc == ERR_EVIDENCE)
        buf_printf(&faults, "; %s", err->text);
    else if (rc != 0)
        return rc;

    const char *text = buf_cstr(&faults);
    if (text == NULL)
        return err_nomem(err);
    if (faults.len > 0)
        return err_set(err, ERR_EVIDENCE, "%s", text + strlen("; "));

    c->unchecked_pcrs |= unchecked;
    return 0;
}

/* Of the alternatives that have the build, one must admit the image. All other factors with the build must. */
static int check_tree(struct checking *c, const struct factor *f, bool *ret_has_build, struct err *err)
{
    *ret_has_build = false;
    if (c->workload != NULL && !requester_may_meet(f, c->workload))
        return 0;
    if (f->kind == FACTOR_LEAF)
        return check_leaf(c, f, ret_has_build, err);

    int rc = 0;
    for (size_t i = 0; i < f->child_count; i++) {
        bool has_build = false;
        struct err why = {.code = 0};
        const int code = check_tree(c, &f->children[i], &has_build, &why);
        *ret_has_build |= has_build;
        if (f->kind == FACTOR_ANY && has_build && code == 0) {
            c->is_by_later_alternative |= rc != 0;
            return 0;
        }
        if (rc == 0 && code != 0)
            rc = err_set(err, code, "%s", why.text);
    }
    return rc;
}

static void check_policy(void *arg, struct document *d)
{
    struct checking *c = arg;
    if (d->type != DOCUMENT_POLICY || d != shelf_policy_in_force(c->remote->shelf, bytes_str(d->name)))
        return;

    struct err previous = {.code = 0};
    for (size_t i = 0; i < d->policy.stage_count; i++) {
        bool has_build = false;
        struct err why = {.code = 0};
        const int rc = check_tree(c, &d->policy.stages[i].factors, &has_build, &why);
        if (rc == 0 || str_equal(why.text, previous.text)) /* most stages of a policy have the same factors */
            continue;

        previous = why;
        if (rc == ERR_EVIDENCE)
            (void)err_wrap(&why, rc, "policy %s would refuse %s", d->name, c->file);
        if (c->err->code == 0)
            (void)err_set(c->err, rc, "%s", why.text);
        else
            (void)fprintf(stderr, "enfilade: %s\n", why.text);
    }
}

static void warn_of_unchecked_pcrs(const struct checking *c)
{
    for (unsigned index = 0; index < 32; index++)
        if ((c->unchecked_pcrs >> index & 1) != 0)
            (void)fprintf(stderr,
                          "enfilade: warning: a policy lists values for PCR %u, which cannot be checked %s. If the "
                          "nodes then refuse the host, run `enfilade plan --admit`\n",
                          index,
                          c->boot.event_logs.count > 0 ? "before the host runs such an image" : "without --event-log");
}

static int check(struct checking *c, struct err *err)
{
    TRY(cli_value(text_name(c->name, "NAME", err), err));
    if (c->file == NULL)
        return err_set(err, ERR_USAGE, "build check: give the image with --from");

    TRY(expectation_format(c->format_name != NULL ? c->format_name : "tpm2", &c->format, err));
    TRY(boot_image_read(c->file, c->format, &c->boot, &c->image, err));
    TRY(build_nodes_open(&c->login, c->node_name, &c->remote, &c->node, err));

    *err = (struct err){.code = 0};
    c->err = err;
    shelf_each(c->remote->shelf, check_policy, c);
    if (c->misses_boot_program)
        (void)fputs("enfilade: warning: a policy does not identify this host's boot program. It must have pcrs.2 in "
                    "`measures`, and list the constant value of PCR 4 in `pcrs`\n",
                    stderr);

    if (err->code == 0 && c->version == 0)
        return err_set(err, ERR_NOT_FOUND, "no current policy%s has a build named '%s' in the format %s",
                       c->workload != NULL ? " for that workload" : "", c->name, c->format->name);
    if (err->code == 0 && c->workload == NULL && c->is_by_later_alternative)
        return err_set(err, ERR_EVIDENCE, "only some alternatives of a policy admit %s here; give --workload", c->file);
    return err->code;
}

static int report(const struct checking *c)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, c->json);
    if (c->json) {
        json_text(o.json, "name", c->name);
        json_number(o.json, "version", c->version);
    } else {
        buf_printf(&o.out, "%s is admitted as %s@%" PRIu64 "%s\n", c->file, c->name, c->version,
                   c->boot.event_logs.count > 0 ? "" : " under OVMF. For other firmware, give --event-log");
    }
    return diagnostics_output_print(&o);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct checking *c = arguments;
    c->name = operands.at[0];
    c->boot.is_for_one_host = true;
    int rc = check(c, err);
    remote_close(c->remote);
    user_key_close(&c->login.own_key);
    TRY(rc);

    warn_of_unchecked_pcrs(c);
    return report(c);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct checking, file, "from", "FILE", "The unified kernel image."),
    BOOT_IMAGE_OPTIONS(struct checking, boot),
    OPTION_TEXT(struct checking, format_name, "format", "FORMAT", "The format of the evidence. Default: tpm2."),
    OPTION_TEXT(struct checking, workload, "workload", "NAME",
                "Consider only the factors that apply to this workload."),
    OPTION_TEXT(struct checking, node_name, "node", "NAME", "The node to ask. Default: the first one that answers."),
    BUILD_LOGIN_OPTIONS(struct checking, login),
    OPTION_JSON(struct checking, json),
};

const struct command command_build_check = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct checking, options),
    .description =
        "The command computes the image's PCRs, and compares them with the factors of the current policies "
        "that have the build NAME. Enough signers must have published them under one version, which must not "
        "be revoked, expired or too low. It needs a connected configuration, or a signer's key and the invitation.\n"
        "\n"
        "With --event-log, the answer is for that host's firmware. It covers PCRs 0, 2, 3 and 6, and PCR 7 if the host "
        "already runs an image with the same Secure Boot keys. The host's certificate is not checked: run `enfilade "
        "list SECRET` there.",
    .example = "enfilade build check web --from web_2.efi --loader loader.efi --event-log web-1.log",
    .exit_codes = "0 the image is admitted, 2 usage, 3 it would be refused, 4 no node answers.",
    .run = run,
};
