/* new: `enfilade policy new`, which asks questions and writes a first policy.
 *
 * An answer is checked by parsing the policy that would result, with sample values for the questions that are still
 * open. This file therefore contains no policy rules. */
#include "common/admission/guest.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/evidence/format.h"
#include "common/factors/approvals.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/commands/policy/new_approvers.h"
#include "orchestrator/admin/commands/policy/new_checks.h"
#include "orchestrator/admin/commands/policy/new_fleet.h"
#include "orchestrator/admin/commands/policy/new_quota.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/cli/warnings.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_MAX 2048
#define LIFE_MS (90 * DAY_MS)
#define SOURCE "answers"
#define SAMPLE_KEY "example+22873f1b+AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

enum {
    NETWORK,
    NAME,
    OPERATIONS,
    OWNERS,
    NEEDS,
    DEVICES,
    EVIDENCE,
    NETWORKS,
    HOURS,
    DAYS,
    ZONE,
    APPROVERS,
    APPROVALS,
    PER_DAY,
    VOUCHERS, /* the remaining questions are asked only on a terminal, because existing scripts do not answer them */
    VOUCHES,
    REPAIR,
    REPAIR_OPERATORS,
    REPAIR_WAIT,
    QUESTION_COUNT
};

struct arguments {
    const char *given[QUESTION_COUNT], *out, *config;
    struct cli_list evidence_files, fleet_keys;
    bool admits_guests, takes_defaults;
};

/* A question's option has the question's index. */
#define ANSWER(question, ...) [question] = OPTION_TEXT(struct arguments, given[question], __VA_ARGS__)
static const struct command_option options[] = {
    ANSWER(NETWORK, "network", "NAME", "The network's name, as in client.yaml."),
    ANSWER(NAME, "name", "NAME", "The policy's name."),
    ANSWER(OPERATIONS, "operations", "LIST", "The operations that workloads may request."),
    ANSWER(OWNERS, "owners", "LIST",
           "The keys of the people who put secrets, as `document vkey` prints them. On a connected machine, also one "
           "owner's prefix."),
    ANSWER(NEEDS, "needs", "LIST",
           "How many nodes must agree in each stage. For a signing key, the last number must be 1. Default: what fits "
           "the roster, or else 1,2"),
    ANSWER(DEVICES, "workloads", "LIST",
           "Names of workloads, or patterns like web-*. Default: those of the prefix's policy."),
    [EVIDENCE] =
        OPTION_LIST(struct arguments, evidence_files, "evidence", "FILE",
                    "The output of `policy reference`. Can be repeated, and a workload must then meet every file. "
                    "It replaces the checks that would be copied. With none, a workload's key is enough."),
    ANSWER(NETWORKS, "networks", "LIST", "The allowed source networks, like 10.1.0.0/16."),
    ANSWER(HOURS, "hours", "WINDOW", "The allowed hours, like 08:00-18:00."),
    ANSWER(DAYS, "days", "LIST", "With --hours, the allowed days, like mon,tue. Default: Monday to Friday."),
    ANSWER(ZONE, "zone", "NAME", "With --hours, the time zone, like Europe/Berlin. Default: UTC"),
    ANSWER(APPROVERS, "approvers", "LIST",
           "The people who approve in the last stage: their keys, or on a connected machine the names of people with a "
           "role."),
    ANSWER(APPROVALS, "approvals", "N", "How many of them must approve. Default: 1"),
    ANSWER(
        PER_DAY, "per-day", "N",
        "The most openings by one workload in a day (UTC). The command divides N among today's HSM nodes, and says how "
        "many openings are certain."),
    ANSWER(VOUCHERS, "vouchers", "LIST",
           "The keys of signers who confirm each workload's keys, or the word owners. Without vouchers, the person who "
           "enrols workloads can open the secrets."),
    ANSWER(VOUCHES, "vouches", "N", "How many of them must vouch. Default: 1"),
    ANSWER(REPAIR, "repair", "allowed",
           "Let the nodes' operators move shares to a new node without the owners, who consent by signing the policy. "
           "With none, they may not."),
    ANSWER(REPAIR_OPERATORS, "repair-operators", "LIST",
           "With --repair, the operators whose nodes may receive shares. Default: any"),
    ANSWER(REPAIR_WAIT, "repair-wait-s", "N",
           "With --repair, the seconds in which an owner can object to a replacement."),
    OPTION_FLAG(struct arguments, admits_guests, "guests",
                "Admit workloads that nobody enrolled, on their evidence alone. Requires --evidence."),
    OPTION_LIST(struct arguments, fleet_keys, "fleet", "FILE",
                "The certificate of a provisioning key, which may admit machines to the prefix that --owners names. "
                "Repeat it for each key that is to stay. With none, the prefix is closed."),
    OPTION_FLAG(struct arguments, takes_defaults, "defaults", "Ask only the questions that have no default."),
    OPTION_TEXT(struct arguments, out, "out", "FILE",
                "Write the policy to FILE, which must not exist. Default: stdout. With --fleet, the directory of the "
                "policies. Default: policies"),
    OPTION_CONFIG(struct arguments, config),
    OPTION_TEXT(struct arguments, given[DEVICES], "devices", "LIST", "Another name for --workloads."),
};

static const struct question {
    const char *words;
    const char *default_answer; /* NULL: it must be answered */
    int with;                   /* it is asked only if this other question was answered */
} questions[QUESTION_COUNT] = {
    [NETWORK] = {"The network's name, as in client.yaml", NULL, NETWORK},
    [NAME] = {"A name for the policy", NULL, NETWORK},
    [OPERATIONS] = {"Which operations may workloads request (like unlock-db)", NULL, NETWORK},
    [OWNERS] = {"Who puts secrets (keys as `enfilade document vkey` prints them)", NULL, NETWORK},
    [NEEDS] = {"How many nodes must agree in each stage", "1,2", NETWORK},
    [DEVICES] = {"Only the workloads with these names (like web-*), instead of those of the prefix", "none", NETWORK},
    [EVIDENCE] = {"A file from `enfilade policy reference`, instead of the workloads' present checks", "none", NETWORK},
    [NETWORKS] = {"Only from these networks (like 10.1.0.0/16)", "none", NETWORK},
    [HOURS] = {"Only at these hours (like 08:00-18:00)", "none", NETWORK},
    [DAYS] = {"On these days", "mon,tue,wed,thu,fri", HOURS},
    [ZONE] = {"In this time zone (like Europe/Berlin)", "UTC", HOURS},
    [APPROVERS] = {"People who must approve (their names or keys)", "none", NETWORK},
    [APPROVALS] = {"How many of them", "1", APPROVERS},
    [PER_DAY] = {"The most openings by one workload in a day", "none", NETWORK},
    [VOUCHERS] = {"Who must confirm a workload's keys, so that enrolling one is not enough (keys, or: owners)", "none",
                  NETWORK},
    [VOUCHES] = {"How many of them", "1", VOUCHERS},
    [REPAIR] = {"May operators replace a lost node without the owners (allowed, or: none)", "none", NETWORK},
    [REPAIR_OPERATORS] = {"Only by nodes of these operators", "none", REPAIR},
    [REPAIR_WAIT] = {"Seconds in which an owner can object first (like 86400)", "none", REPAIR},
};

struct answers {
    char at[QUESTION_COUNT][ANSWER_MAX];
    const char *defaults[QUESTION_COUNT]; /* NULL: it must be answered */
    struct new_defaults network;
    struct cli_list evidence_files; /* from the options, each once; empty if the question is asked */
    struct buf evidence;            /* their factors, as items of a stage's list */
    struct new_checks checks;       /* they replace the workloads' names */
    struct new_quota quota;
    bool admits_guests, has_given_owners;
    bool keeps_checks; /* unless the question about evidence is answered with a file */
    bool is_for_plan;  /* `plan` adds the version and the dates, which `document sign` needs in the text */
};

static bool has(const struct answers *a, int question)
{
    return !str_equal(a->at[question], "none");
}

/* Other needs than the proposed ones are written as given, without rules on operators. */
static bool has_fitted_stages(const struct answers *a)
{
    return a->network.is_connected && str_equal(a->at[NEEDS], a->network.needs);
}

/* ---- the text */

/* Returns the next item of a list and advances the pointer. The result is empty at the end. */
static struct bytes next_word(const char **list)
{
    *list += strspn(*list, ", ");
    struct bytes word = BYTES(*list, strcspn(*list, ", "));
    *list += word.len;
    return word;
}

static json_t *split_list(const char *list)
{
    json_t *words = json_array();
    for (struct bytes word = next_word(&list); word.len > 0; word = next_word(&list))
        (void)json_array_append_new(words, json_stringn_nocheck((const char *)word.p, word.len));
    return words;
}

static void write_list(const char *before, const char *list, const char *after, struct buf *out)
{
    buf_printf(out, "%s[", before);
    for (struct bytes word = next_word(&list); word.len > 0;) {
        buf_printf(out, "\"%.*s\"", PRINTF_BYTES(word));
        word = next_word(&list);
        buf_str(out, word.len > 0 ? ", " : "");
    }
    buf_printf(out, "]%s\n", after);
}

/* Removes the comment sign before the line that `policy reference` has prepared, unless the user has set that key. */
static void enable_checks(struct buf *text)
{
    static const char comment[] = "# " TCB_CHECKS;
    if (memmem(text->p, text->len, "  checks:", strlen("  checks:")) != NULL)
        return;

    uint8_t *at = memmem(text->p, text->len, comment, strlen(comment));
    while (at != NULL) {
        memcpy(at, TCB_CHECKS "  ", sizeof(comment) - 1);
        at = memmem(text->p, text->len, comment, strlen(comment));
    }
}

static void write_evidence(struct bytes text, struct buf *out)
{
    struct cursor c = {text};
    struct bytes line;

    for (bool is_first = true; cursor_line(&c, &line) == 0;) {
        if (line.len == 0 || bytes_is(line, "---") || (is_first && line.p[0] == '#'))
            continue;
        buf_printf(out, "        %s %.*s\n", is_first ? "-" : " ", PRINTF_BYTES(line));
        is_first = false;
    }
}

static const char *vouchers_of(const struct answers *a)
{
    if (!str_equal(a->at[VOUCHERS], "owners"))
        return a->at[VOUCHERS];
    return str_equal(a->at[OWNERS], a->network.owner) ? a->network.holders : a->at[OWNERS];
}

/* Every stage checks the device and its evidence, so that no stage relies on another. */
static void write_factors(const struct answers *a, size_t stage, bool is_last, struct buf *out)
{
    const char *hours = a->at[HOURS];
    size_t from_len = strcspn(hours, "-");
    buf_str(out, "    factors:\n      all:\n");

    if (a->checks.alternatives != NULL)
        new_checks_write(&a->checks, out);
    else if (has(a, DEVICES))
        write_list("        - device_name: {patterns: ", a->at[DEVICES], "}", out);
    else if (!a->admits_guests || a->evidence.len == 0)
        buf_str(out, "        - device: enrolled\n");
    if (has(a, VOUCHERS)) {
        buf_printf(out, "        - vouched: {count: %s, ", a->at[VOUCHES]);
        write_list("by: ", vouchers_of(a), "}", out);
    }

    buf_put(out, buf_view(&a->evidence));
    if (has(a, NETWORKS))
        write_list("        - network: {cidrs: ", a->at[NETWORKS], "}", out);
    if (has(a, HOURS)) {
        buf_printf(out, "        - time: {from: \"%.*s\", to: \"%s\", ", (int)from_len, hours,
                   hours + from_len + (hours[from_len] != '\0'));
        if (!str_equal(a->at[ZONE], "UTC"))
            buf_printf(out, "zone: \"%s\", ", a->at[ZONE]);
        write_list("days: ", a->at[DAYS], "}", out);
    }

    if (a->quota.count > 0 && stage == a->quota.stage)
        buf_printf(out, "        - quota: {count: %" PRIu64 ", window_s: 86400, per: device} # at each of %zu nodes\n",
                   a->quota.count, a->quota.node_count);

    const char *deed = str_equal(a->at[OPERATIONS], "sign") ? "Signs with a key" : "Opens a secret";
    if (is_last && has(a, APPROVERS))
        buf_printf(out, "        - approvals: {count: %s, of: people, text: \"%s of %s\", within_s: 900}\n",
                   a->at[APPROVALS], deed, a->at[NAME]);
}

static void write_fitted_stages(const struct answers *a, struct buf *out)
{
    const struct policy_shape *shape = &a->network.shape;
    policy_shape_write_head(shape, out);
    for (size_t i = 0; i < shape->stage_count; i++) {
        policy_shape_write_stage(shape, i, out);
        write_factors(a, i, i + 1 == shape->stage_count, out);
    }
}

static void write_given_stages(const struct answers *a, struct buf *out)
{
    static const char *const names[] = {"gate", "vault", "final"};
    const char *needs = a->at[NEEDS];

    buf_str(out, "stages:\n");
    struct bytes need = next_word(&needs);
    for (size_t i = 0; need.len > 0; i++) {
        struct bytes next = next_word(&needs);

        if (i < COUNT_OF(names))
            buf_printf(out, "  - name: %s\n", names[i]);
        else
            buf_printf(out, "  - name: stage-%zu\n", i + 1);
        buf_printf(out, "    need: %.*s\n", PRINTF_BYTES(need));
        if (!bytes_is(need, "1"))
            buf_str(out, "    # min_operators: 2   # if the nodes have several operators\n");
        buf_str(out, "    audit: confirmed\n");
        write_factors(a, i, next.len == 0, out);
        need = next;
    }
}

/* A file that replaces a policy gets no line, so that `plan` keeps the one in force. */
static void write_prefix(const struct answers *a, struct buf *out)
{
    const struct new_defaults *n = &a->network;
    if (n->own_model == NULL || n->status == NULL || !str_equal(a->at[OWNERS], n->owner) ||
        status_find_entry(&n->status->status, DOCUMENT_POLICY, bytes_str(a->at[NAME])) != NULL)
        return;

    struct policy_prefix claim = policy_prefix_claim(n->prefix);
    claim.is_further = true;
    policy_prefix_write(a->at[NAME], &claim, out);
}

static void write_policy(const struct answers *a, bool has_dates, struct buf *out)
{
    const char *people = a->at[APPROVERS];
    uint64_t now = cli_now_s_ms();

    buf_init(out, DOCUMENT_MAX);

    buf_printf(out, "enfilade: policy/v1\nnetwork: %s\nname: %s\n", a->at[NETWORK], a->at[NAME]);
    if (has_dates)
        buf_printf(out, "version: 1\nissued: %s\nexpires: %s\n", time_text(now).text, time_text(now + LIFE_MS).text);
    write_prefix(a, out);
    write_list("operations: ", a->at[OPERATIONS], "", out);
    write_list("owners: ", a->at[OWNERS], "", out);
    buf_str(out, "chain_lifetime_s: 86400\n");

    if (has(a, REPAIR))
        buf_printf(out, "repair: %s\n", a->at[REPAIR]);
    if (has(a, REPAIR_OPERATORS))
        write_list("repair_operators: ", a->at[REPAIR_OPERATORS], "", out);
    if (has(a, REPAIR_WAIT))
        buf_printf(out, "repair_wait_s: %s\n", a->at[REPAIR_WAIT]);

    if (has(a, APPROVERS)) {
        buf_str(out, "approvers:\n  - name: people\n    people:\n");
        for (struct bytes key = next_word(&people); key.len > 0; key = next_word(&people))
            buf_printf(out,
                       "      - {key: \"%.*s\"} # with devices: [ID], approvers cannot approve their own requests\n",
                       PRINTF_BYTES(key));
    }

    if (has_fitted_stages(a))
        write_fitted_stages(a, out);
    else
        write_given_stages(a, out);
}

/* ---- the answers */

static int add_evidence(const char *path, struct answers *a, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0}, text = {0};
    TRY(file_read(path, DOCUMENT_MAX, &file, err));
    TRY(cli_value(normalize_text(buf_view(&file), &text, NULL, err), err));
    if (text.len == 0 || memmem(text.p, text.len, "evidence:", 9) == NULL)
        return err_set(err, ERR_USAGE, "%s has no factor `evidence:`; `enfilade policy reference` prints one", path);
    if (draft_check_part(buf_view(&text), err) != 0)
        return err_wrap(err, ERR_USAGE, "%s", path);

    buf_str(&text, "\n");
    if (a->network.is_connected)
        enable_checks(&text);
    write_evidence(buf_view(&text), &a->evidence);
    if (!buf_ok(&text) || !buf_ok(&a->evidence))
        return err_set(err, ERR_USAGE, "%s makes the policy too long", path);
    return 0;
}

static int read_evidence(struct answers *a, struct err *err)
{
    buf_done(&a->evidence);
    buf_init(&a->evidence, DOCUMENT_MAX);
    if (!has(a, EVIDENCE))
        return 0;
    if (a->evidence_files.count == 0)
        return add_evidence(a->at[EVIDENCE], a, err);

    for (size_t i = 0; i < a->evidence_files.count; i++)
        TRY(add_evidence(a->evidence_files.at[i], a, err));
    return 0;
}

/* Returns the answer to the question EVIDENCE: one of the files, "none", or NULL if no option answers it. */
static const char *select_evidence_files(const struct cli_list *given, struct cli_list *files)
{
    for (size_t i = 0; i < given->count; i++)
        if (!str_equal(given->at[i], "none") && !word_list_has(files->at, files->count, given->at[i]))
            files->at[files->count++] = given->at[i];

    if (files->count == 0)
        return given->count > 0 ? "none" : NULL;
    if (word_list_has(given->at, given->count, "none"))
        warnings_add("--evidence none has no effect beside another --evidence; every file is required");
    return files->at[0];
}

/* The user has not seen the policy's text, so this removes the location from "SOURCE: line 3, column 1: KEY: what".
 * For an error in the evidence file it keeps the key. */
static int strip_location(const struct err *why, struct err *err)
{
    const char *text = why->text, *key = strstr(text, "].evidence.");
    if (key != NULL)
        return err_set(err, ERR_USAGE, "%s", key + 2);
    if (str_starts_with(text, SOURCE ": line "))
        for (int i = 0; i < 3 && strstr(text, ": ") != NULL; i++)
            text = strstr(text, ": ") + 2;
    return err_set(err, ERR_USAGE, "%s", text);
}

/* A further condition must not make a secret easier to get for a copied key, other software or another machine. */
static int take_workloads(struct answers *a, struct err *err)
{
    json_auto_t *patterns = has(a, DEVICES) ? split_list(a->at[DEVICES]) : NULL;
    const bool is_own = a->has_given_owners || str_equal(a->at[OWNERS], a->network.owner);
    new_checks_done(&a->checks);
    if (a->keeps_checks && !has(a, EVIDENCE))
        TRY(new_checks_find(&a->network, is_own ? a->network.own_model : NULL, patterns, &a->checks, err));

    if (patterns != NULL || a->admits_guests || a->checks.alternatives != NULL)
        return 0;
    const bool may_name_prefix = a->keeps_checks && a->network.model_count > 1 && !a->network.is_owner_named;
    return err_set(err, ERR_USAGE,
                   "the policy would admit every enrolled workload. Name yours with --workloads, or give "
                   "--guests%s",
                   may_name_prefix ? ". To keep the workloads of a prefix, give --owners PREFIX" : "");
}

static int take_approvers(struct answers *a, struct err *err)
{
    json_auto_t *people = split_list(a->at[APPROVERS]);
    CLEANUP(buf_done) struct buf keys = {.max = ANSWER_MAX - 1};
    TRY(new_approvers_resolve(a->network.root, people, &keys, err));
    if (buf_cstr(&keys) == NULL)
        return err_set(err, ERR_USAGE, "these keys are too long together; add the others to the file");

    words_copy(a->at[APPROVERS], ANSWER_MAX, buf_cstr(&keys));
    return 0;
}

static int take(struct answers *a, int question, const char *answer, struct err *err)
{
    CLEANUP(buf_done) struct buf draft = {0}, text = {0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct err why = {.code = 0};
    char said[USER_TEXT_NOTICE_MAX];
    if (strlen(answer) >= ANSWER_MAX || answer[strcspn(answer, "\"\\\n#{}")] != '\0')
        return err_set(err, ERR_USAGE, "an answer must have fewer than %d characters, and must not contain \" \\ # { }",
                       ANSWER_MAX);

    words_copy(a->at[question], ANSWER_MAX, answer);
    if (question == EVIDENCE)
        TRY(read_evidence(a, err));
    if (question == DEVICES || question == EVIDENCE)
        TRY(take_workloads(a, err));
    if (question == APPROVERS && has(a, APPROVERS))
        TRY(take_approvers(a, err));

    write_policy(a, true, &draft);
    int rc = precheck_read(buf_view(&draft), SOURCE, &text, said, &d, &why);
    if (rc == 0)
        rc = precheck_document(d, SOURCE, &why);
    if (rc == 0 && a->admits_guests && a->evidence.len > 0 && guest_check_policy(&d->policy, NULL) != 0)
        rc =
            err_set(&why, ERR_USAGE, "only an enrolled workload can meet this, so it cannot be combined with --guests");
    if (rc == 0 && question == PER_DAY && has(a, PER_DAY))
        rc = new_quota_divide(&a->network, d, answer, &a->quota, &why);

    return rc != 0 ? strip_location(&why, err) : 0;
}

/* On a terminal, asks again after an invalid answer. In a script, the next line belongs to the next question. */
static int ask(struct answers *a, int question, struct err *err)
{
    const char *words = questions[question].words, *default_answer = a->defaults[question];
    char line[ANSWER_MAX + 2];
    for (;;) {
        if (default_answer != NULL)
            fprintf(stderr, "%s [%s]: ", words, default_answer);
        else
            fprintf(stderr, "%s: ", words);

        if (fgets(line, sizeof(line), stdin) == NULL)
            return err_set(err, ERR_USAGE, "no answer; give this option%s",
                           default_answer != NULL ? ", or --defaults" : "");

        size_t len = strlen(line);
        while (len > 0 && strchr(" \t\r\n", line[len - 1]) != NULL)
            line[--len] = '\0';

        const char *answer = len > 0 ? line + strspn(line, " \t") : default_answer;
        int rc;
        if (answer != NULL)
            rc = take(a, question, answer, err);
        else
            rc = err_set(err, ERR_USAGE, "this needs an answer");
        if (rc == 0 || !isatty(STDIN_FILENO))
            return rc;
        fprintf(stderr, "  %s\n", err->text);
    }
}

static void set_defaults(struct answers *a)
{
    for (int i = 0; i < QUESTION_COUNT; i++)
        a->defaults[i] = questions[i].default_answer;
    if (a->network.is_connected) {
        a->defaults[NETWORK] = a->network.name;
        a->defaults[OPERATIONS] = "open";
        a->defaults[OWNERS] = a->network.owner[0] != '\0' ? a->network.owner : NULL;
        a->defaults[NEEDS] = a->network.needs;
        a->defaults[REPAIR] = "allowed";
    }

    for (int i = 0; i < QUESTION_COUNT; i++) {
        const char *sample = i == OWNERS ? SAMPLE_KEY : "example";
        words_copy(a->at[i], ANSWER_MAX, a->defaults[i] != NULL ? a->defaults[i] : sample);
    }
}

/* The prefix's approvals and quota are not copied, so somebody must decide about them. */
static int check_uncopied(struct answers *a, int question, bool takes_defaults, struct err *err)
{
    if (!a->checks.has_own || (question != APPROVERS && question != PER_DAY))
        return 0;

    const struct document *own = a->network.own_model;
    const struct policy_template *t = own->policy.templates;
    const struct factor_type *type = question == APPROVERS ? &approvals_factor : &quota_factor;
    for (size_t i = 0; i < t->stage_count; i++)
        if (factors_have_type(&t->stages[i].factors, type))
            a->defaults[question] = NULL;

    if (a->defaults[question] == NULL && takes_defaults)
        return err_set(err, ERR_USAGE, "policy %s has the factor `%s`, which is not copied: give --%s, or --%s none",
                       own->name, type->name, options[question].name, options[question].name);
    return 0;
}

static int interview(struct answers *a, const char *const *given, bool takes_defaults, struct err *err)
{
    set_defaults(a);
    bool has_person = false;
    for (int i = 0; i < QUESTION_COUNT; i++) {
        const struct question *q = &questions[i];
        bool applies = q->with == NETWORK || has(a, q->with);
        if (given[i] == NULL)
            TRY(check_uncopied(a, i, takes_defaults, err));

        bool takes_default = a->defaults[i] != NULL && takes_defaults;
        bool is_asked = given[i] == NULL && applies && !takes_default && (i < VOUCHERS || has_person);

        int rc = 0;
        if (given[i] != NULL && applies)
            rc = take(a, i, given[i], err);
        else if (given[i] != NULL)
            rc = err_set(err, ERR_USAGE, "this option requires --%s", options[q->with].name);
        else if (is_asked)
            rc = ask(a, i, err);
        else if (i == DEVICES)
            rc = take(a, i, a->defaults[i], err);

        has_person |= is_asked && isatty(STDIN_FILENO);
        if (rc != 0)
            return err_wrap(err, rc, "--%s", options[i].name);
    }
    return 0;
}

static int deliver(const struct answers *a, const char *path, struct err *err)
{
    struct buf text;
    if (has_fitted_stages(a))
        policy_shape_warn(&a->network.shape, a->at[NAME]);
    if (a->checks.alternatives != NULL)
        fprintf(stderr, "enfilade: policy %s keeps workloads and their checks from policy %s\n", a->at[NAME],
                a->checks.policies.text);
    if (a->quota.count > 0)
        fprintf(stderr,
                "enfilade: with today's %zu HSM nodes, a workload gets at most %" PRIu64
                " openings a day. If none of its attempts fails, it is certain of %" PRIu64 ", and of %" PRIu64
                " while one node is down\n",
                a->quota.node_count, a->quota.most, a->quota.certain, a->quota.certain_down);

    write_policy(a, !a->is_for_plan, &text);
    if (path == NULL)
        return cli_print(&text);
    int rc = file_write(path, buf_view(&text), 0644, err);
    buf_done(&text);
    if (rc == 0)
        fprintf(stderr, "enfilade: wrote %s; next: enfilade policy lint %s\n", path, shell_word(path).text);
    return rc;
}

static int write_fleet(const struct arguments *a, struct answers *answers, struct err *err)
{
    const char *const *given = a->given;
    for (int i = 0; i < QUESTION_COUNT; i++)
        if (given[i] != NULL && i != OWNERS && i != EVIDENCE && i != NETWORKS)
            return err_set(err, ERR_USAGE, "--fleet cannot be combined with --%s", options[i].name);
    if (given[OWNERS] == NULL)
        return err_set(err, ERR_USAGE, "--fleet needs --owners PREFIX");

    answers->network.is_connected = true;
    WORDS_COPY(answers->at[EVIDENCE], given[EVIDENCE] != NULL ? given[EVIDENCE] : "none");
    TRY(read_evidence(answers, err));

    json_auto_t *networks = NULL;
    if (given[NETWORKS] != NULL)
        networks = split_list(str_equal(given[NETWORKS], "none") ? "" : given[NETWORKS]);

    const struct new_fleet_order order = {.config = a->config,
                                          .prefix = given[OWNERS],
                                          .directory = a->out != NULL ? a->out : "policies",
                                          .certificates = &a->fleet_keys,
                                          .evidence = buf_view(&answers->evidence),
                                          .networks = networks};
    return new_fleet_write(&order, err);
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct arguments *a = arguments;
    const char **given = a->given;
    struct answers answers = {.admits_guests = a->admits_guests};
    struct stat st;
    given[EVIDENCE] = select_evidence_files(&a->evidence_files, &answers.evidence_files);

    if (a->fleet_keys.count > 0) {
        const int rc = write_fleet(a, &answers, err);
        buf_done(&answers.evidence);
        return rc;
    }

    if (a->admits_guests) {
        if (given[EVIDENCE] == NULL || str_equal(given[EVIDENCE], "none") || given[DEVICES] != NULL)
            return err_set(err, ERR_USAGE, "--guests needs --evidence FILE, and cannot be combined with --workloads");
        given[DEVICES] = "none";
    }

    if (a->out != NULL && stat(a->out, &st) == 0 && S_ISREG(st.st_mode))
        return err_set(err, ERR_USAGE, "--out: %s exists; name another file", a->out);
    const bool may_be_offline = given[NETWORK] && given[OWNERS] && given[NEEDS] && given[EVIDENCE];
    TRY(new_defaults_load(a->config, given[NETWORK], given[OWNERS], may_be_offline, &answers.network, err));
    if (answers.network.is_owner_named)
        given[OWNERS] = answers.network.owner;

    /* Scripts that give the network's name may sign the result with `document sign`. */
    answers.is_for_plan =
        answers.network.is_connected && given[NETWORK] == NULL && (a->takes_defaults || isatty(STDIN_FILENO));
    answers.keeps_checks = given[EVIDENCE] == NULL;
    answers.has_given_owners = given[OWNERS] != NULL;

    int result = interview(&answers, given, a->takes_defaults, err);
    if (result == 0)
        result = deliver(&answers, a->out, err);
    buf_done(&answers.evidence);
    new_checks_done(&answers.checks);
    new_defaults_done(&answers.network);
    return result;
}

const struct command command_policy_new = {
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "The command asks questions, and each option answers one of them in advance. Separate list items "
        "with commas or spaces. Answer \"none\" to omit a condition.\n\n"
        "On a connected machine, the defaults come from the network: its name, your key if you are an owner "
        "or else that of the only owner, the operation open, and `repair: allowed`. The stages are chosen "
        "so that no operator can open a secret alone and any one node may fail. The command warns if the "
        "roster is too small for that. The policy is then a file for `enfilade plan`. With --network, it "
        "also has the version and dates that `enfilade document sign` needs.\n\n"
        "Without --evidence or --guests, the policy keeps the workloads of the prefix's policy, and all "
        "that they must meet there except approvals and quotas. If you own several prefixes, name one with "
        "--owners. A workload from --workloads that this policy lacks keeps the evidence that another "
        "prefix asks of it. Where nothing is copied, give --workloads or --guests. If the prefix is clear, a "
        "comment in the file makes this one of its further policies.\n\n"
        "With --fleet, it asks nothing, and rewrites the files of the prefix's policies from their versions "
        "in force. Only the keys change, and the evidence and the networks if you give those.",
    .example = "enfilade policy new --defaults --name shop --workloads 'web-*' --out shop.yaml",
    .run = run,
};
