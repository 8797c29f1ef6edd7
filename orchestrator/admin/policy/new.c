/* new: `enfilade policy new`: a table of questions, and the policy that their answers make.
 *
 * An answer is checked by reading the policy that it would make, with samples for the answers that are
 * yet to come. So this file knows no rule of policies. */
#include "common/base/clock.h"
#include "common/base/normalize.h"
#include "orchestrator/admin/policy/verbs.h"
#include "orchestrator/admin/precheck.h"
#include "orchestrator/base/words.h"
#include "orchestrator/cli/cli.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_MAX 2048
#define LIFE_MS (UINT64_C(90) * 86400000)
#define SOURCE "answers"
#define SAMPLE_KEY "example+22873f1b+AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

static const char help[] =
    "enfilade policy new [--out FILE]: ask questions, and write a first policy\n"
    "\n"
    "What an option says is not asked. Lists are separated by commas or blanks; \"none\" is no answer.\n"
    "\n"
    "  --network NAME      as in client.yaml\n"
    "  --name NAME         of the policy\n"
    "  --operations LIST   what workloads ask for\n"
    "  --owners LIST       keys of those who seal, as `document vkey` prints them\n"
    "  --needs LIST        how many nodes must agree in each stage (default: 1,2)\n"
    "  --devices LIST      ids or patterns like web-*; none: every enrolled device\n"
    "  --evidence FILE     what `policy reference` printed\n"
    "  --networks LIST     like 10.1.0.0/16\n"
    "  --hours WINDOW      like 08:00-18:00\n"
    "  --days LIST         like mon,tue (with --hours; default: mon to fri)\n"
    "  --zone NAME         like Europe/Berlin (with --hours; default: UTC)\n"
    "  --approvers LIST    keys of people who approve in the last stage\n"
    "  --approvals N       how many of them (default: 1)\n"
    "  --per-day N         releases for one device in a day, at each node of the first stage\n"
    "  --vouchers LIST     keys of signers who confirm each device's keys, or the word owners. Without\n"
    "                      them, whoever enrols devices can open the secrets. Needs level 3\n"
    "  --vouches N         how many of them (default: 1)\n"
    "  --defaults          ask only what has no default\n"
    "  --out FILE          write it there, unless that exists; default: stdout\n";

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
    VOUCHERS, /* from here on only people are asked: scripts have no answers for these */
    VOUCHES,
    QUESTION_COUNT
};

static const struct question {
    const char *option, *words;
    const char *usual; /* NULL: it must be answered */
    int with;          /* asked only if that one has an answer */
} questions[QUESTION_COUNT] = {
    {"network", "The network's name, as in client.yaml", NULL, NETWORK},
    {"name", "A name for the policy", NULL, NETWORK},
    {"operations", "What may workloads ask for (like unlock-db)", NULL, NETWORK},
    {"owners", "Who seals secrets (keys as `enfilade document vkey` prints them)", NULL, NETWORK},
    {"needs", "How many nodes must agree, stage by stage", "1,2", NETWORK},
    {"devices", "Only enrolled devices with these ids (like web-*)", "none", NETWORK},
    {"evidence", "A file with the workload's reference values, from `enfilade policy reference`", "none", NETWORK},
    {"networks", "Only from these networks (like 10.1.0.0/16)", "none", NETWORK},
    {"hours", "Only at these hours (like 08:00-18:00)", "none", NETWORK},
    {"days", "On these days", "mon,tue,wed,thu,fri", HOURS},
    {"zone", "In this time zone (like Europe/Berlin)", "UTC", HOURS},
    {"approvers", "People who must approve (their keys)", "none", NETWORK},
    {"approvals", "How many of them", "1", APPROVERS},
    {"per-day", "At most so many releases for a device in a day", "none", NETWORK},
    {"vouchers", "Who must confirm a device's keys, so that enrolling one is not enough (keys, or: owners)", "none",
     NETWORK},
    {"vouches", "How many of them", "1", VOUCHERS},
};

struct answers {
    char at[QUESTION_COUNT][ANSWER_MAX];
    struct buf evidence; /* the file's text */
};

static bool has(const struct answers *a, int question)
{
    return strcmp(a->at[question], "none") != 0;
}

/* ---- the text */

/* The next word of a list, which moves behind it; empty at its end. */
static struct bytes next_word(const char **list)
{
    *list += strspn(*list, ", ");
    struct bytes word = BYTES(*list, strcspn(*list, ", "));
    *list += word.len;
    return word;
}

static void write_list(const char *before, const char *list, const char *after, struct buf *out)
{
    buf_printf(out, "%s[", before);
    for (struct bytes word = next_word(&list); word.len > 0;) {
        buf_printf(out, "\"%.*s\"", (int)word.len, (const char *)word.p);
        word = next_word(&list);
        buf_str(out, word.len > 0 ? ", " : "");
    }
    buf_printf(out, "]%s\n", after);
}

static void write_evidence(struct bytes text, struct buf *out)
{
    struct cursor c = {text};
    struct bytes line;
    for (bool is_first = true; cursor_line(&c, &line) == 0;) {
        if (line.len == 0 || bytes_is(line, "---") || (is_first && line.p[0] == '#'))
            continue;
        buf_printf(out, "        %s %.*s\n", is_first ? "-" : " ", (int)line.len, (const char *)line.p);
        is_first = false;
    }
}

/* Every stage asks who and what calls, so that none relies on another's word. */
static void write_factors(const struct answers *a, bool is_first, bool is_last, struct buf *out)
{
    const char *hours = a->at[HOURS];
    size_t from_len = strcspn(hours, "-");
    buf_str(out, "    audit: confirmed\n    factors:\n      all:\n");
    if (has(a, DEVICES))
        write_list("        - device_name: {patterns: ", a->at[DEVICES], "}", out);
    else
        buf_str(out, "        - device: enrolled\n");
    if (has(a, VOUCHERS)) {
        buf_printf(out, "        - vouched: {count: %s, ", a->at[VOUCHES]);
        write_list("by: ", a->at[strcmp(a->at[VOUCHERS], "owners") == 0 ? OWNERS : VOUCHERS], "}", out);
    }
    write_evidence(buf_view(&a->evidence), out);
    if (has(a, NETWORKS))
        write_list("        - network: {cidrs: ", a->at[NETWORKS], "}", out);
    if (has(a, HOURS)) {
        buf_printf(out, "        - time: {from: \"%.*s\", to: \"%s\", ", (int)from_len, hours,
                   hours + from_len + (hours[from_len] != '\0'));
        if (strcmp(a->at[ZONE], "UTC") != 0)
            buf_printf(out, "zone: \"%s\", ", a->at[ZONE]);
        write_list("days: ", a->at[DAYS], "}", out);
    }
    if (is_first && has(a, PER_DAY))
        buf_printf(out, "        - quota: {count: %s, window_s: 86400, per: device}\n", a->at[PER_DAY]);
    if (is_last && has(a, APPROVERS))
        buf_printf(out, "        - approvals: {count: %s, of: people, text: \"Opens a secret of %s\", within_s: 900}\n",
                   a->at[APPROVALS], a->at[NAME]);
}

static void write_stages(const struct answers *a, struct buf *out)
{
    static const char *const names[] = {"gate", "vault", "final"};
    const char *needs = a->at[NEEDS];
    buf_str(out, "stages:\n");
    struct bytes need = next_word(&needs);
    for (size_t i = 0; need.len > 0; i++) {
        struct bytes next = next_word(&needs);
        if (i < sizeof(names) / sizeof(names[0]))
            buf_printf(out, "  - name: %s\n", names[i]);
        else
            buf_printf(out, "  - name: stage-%zu\n", i + 1);
        buf_printf(out, "    need: %.*s\n", (int)need.len, (const char *)need.p);
        if (!bytes_is(need, "1"))
            buf_str(out, "    # min_operators: 2   # where the nodes have several\n");
        write_factors(a, i == 0, next.len == 0, out);
        need = next;
    }
}

static void write_policy(const struct answers *a, struct buf *out)
{
    char issued[CLOCK_TEXT_LEN + 1], expires[CLOCK_TEXT_LEN + 1];
    const char *people = a->at[APPROVERS];
    uint64_t now = cli_now_s_ms();
    clock_text(now, issued);
    clock_text(now + LIFE_MS, expires);
    buf_init(out, DOCUMENT_MAX);
    buf_printf(out, "enfilade: policy/v1\nnetwork: %s\nname: %s\nversion: 1\nissued: %s\nexpires: %s\n", a->at[NETWORK],
               a->at[NAME], issued, expires);
    write_list("operations: ", a->at[OPERATIONS], "", out);
    write_list("owners: ", a->at[OWNERS], "", out);
    buf_str(out, "chain_lifetime_s: 86400\n");
    if (has(a, APPROVERS)) {
        buf_str(out, "approvers:\n  - name: people\n    people:\n");
        for (struct bytes key; (key = next_word(&people)).len > 0;)
            buf_printf(out, "      - {key: \"%.*s\"} # with devices: [ID], nobody approves a request of their own\n",
                       (int)key.len, (const char *)key.p);
    }
    write_stages(a, out);
}

/* ---- the answers */

static int read_evidence(struct answers *a, struct err *err)
{
    struct buf file;
    buf_done(&a->evidence);
    buf_init(&a->evidence, 0);
    if (!has(a, EVIDENCE))
        return 0;
    int rc = file_read(a->at[EVIDENCE], DOCUMENT_MAX, &file, err);
    if (rc == 0)
        rc = cli_value(normalize_text(buf_view(&file), &a->evidence, NULL, err), err);
    buf_done(&file);
    if (rc == 0 && (a->evidence.len == 0 || memmem(a->evidence.p, a->evidence.len, "evidence:", 9) == NULL))
        return err_set(err, ERR_USAGE, "%s has no factor `evidence:`; `enfilade policy reference` prints one",
                       a->at[EVIDENCE]);
    buf_str(&a->evidence, "\n");
    return rc;
}

/* The user has seen no text yet: of "SOURCE: line 3, column 1: KEY: what" only the end helps, and of a
 * file's factor its key. */
static int without_place(const struct err *why, struct err *err)
{
    const char *text = why->text, *key = strstr(text, "].evidence.");
    if (key != NULL)
        return err_set(err, ERR_USAGE, "%s", key + 2);
    for (int i = 0; i < 3 && strncmp(why->text, SOURCE ": line ", strlen(SOURCE ": line ")) == 0; i++)
        text = strstr(text, ": ") != NULL ? strstr(text, ": ") + 2 : text;
    return err_set(err, ERR_USAGE, "%s", text);
}

static int take(struct answers *a, int question, const char *answer, struct err *err)
{
    struct buf draft, text;
    struct document *d = NULL;
    struct err why = {.code = 0};
    char said[USER_TEXT_NOTICE_MAX];
    if (strlen(answer) >= ANSWER_MAX || answer[strcspn(answer, "\"\\\n#{}")] != '\0')
        return err_set(err, ERR_USAGE, "an answer has fewer than %d characters, and none of \" \\ # { }", ANSWER_MAX);
    words_copy(a->at[question], ANSWER_MAX, answer);
    if (question == EVIDENCE)
        TRY(read_evidence(a, err));
    write_policy(a, &draft);
    int rc = precheck_read(buf_view(&draft), SOURCE, &text, said, &d, &why);
    if (rc == 0)
        rc = precheck_document(d, SOURCE, &why);
    document_unref(d);
    buf_done(&draft);
    buf_done(&text);
    return rc != 0 ? without_place(&why, err) : 0;
}

/* At a terminal it asks again after a wrong answer. A script's next line is for the next question. */
static int ask(struct answers *a, int question, struct err *err)
{
    const struct question *q = &questions[question];
    char line[ANSWER_MAX + 2];
    for (;;) {
        if (q->usual != NULL)
            fprintf(stderr, "%s [%s]: ", q->words, q->usual);
        else
            fprintf(stderr, "%s: ", q->words);
        if (fgets(line, sizeof(line), stdin) == NULL)
            return err_set(err, ERR_USAGE, "no answer; give this option%s", q->usual != NULL ? ", or --defaults" : "");
        size_t len = strlen(line);
        while (len > 0 && strchr(" \t\r\n", line[len - 1]) != NULL)
            line[--len] = '\0';
        const char *answer = len > 0 ? line + strspn(line, " \t") : q->usual;
        int rc = answer != NULL ? take(a, question, answer, err) : err_set(err, ERR_USAGE, "this needs an answer");
        if (rc == 0 || !isatty(STDIN_FILENO))
            return rc;
        fprintf(stderr, "  %s\n", err->text);
    }
}

static int interview(struct answers *a, const char *const *given, bool takes_defaults, struct err *err)
{
    for (int i = 0; i < QUESTION_COUNT; i++)
        words_copy(a->at[i], ANSWER_MAX,
                   questions[i].usual != NULL ? questions[i].usual
                   : i == OWNERS              ? SAMPLE_KEY
                                              : "example");
    bool has_person = false;
    for (int i = 0; i < QUESTION_COUNT; i++) {
        const struct question *q = &questions[i];
        bool applies = q->with == NETWORK || has(a, q->with);
        bool is_asked =
            given[i] == NULL && applies && (q->usual == NULL || !takes_defaults) && (i < VOUCHERS || has_person);
        int rc = 0;
        if (given[i] != NULL)
            rc = applies ? take(a, i, given[i], err)
                         : err_set(err, ERR_USAGE, "it goes with --%s", questions[q->with].option);
        else if (is_asked)
            rc = ask(a, i, err);
        has_person |= is_asked && isatty(STDIN_FILENO);
        if (rc != 0)
            return err_wrap(err, rc, "--%s", q->option);
    }
    return 0;
}

static int deliver(const struct answers *a, const char *path)
{
    struct err err = {.code = 0};
    struct buf text;
    write_policy(a, &text);
    if (path == NULL)
        return cli_print(&text);
    int rc = file_write(path, buf_view(&text), 0644, &err);
    buf_done(&text);
    if (rc != 0)
        return cli_fail(&err, false);
    fprintf(stderr, "enfilade: wrote %s; next: enfilade policy lint %s\n", path, path);
    return EXIT_DONE;
}

int policy_new(int argc, char **argv)
{
    const char *given[QUESTION_COUNT] = {NULL}, *out = NULL;
    bool takes_defaults = false;
    struct cli_option options[QUESTION_COUNT + 2] = {{"out", .value = &out}, {"defaults", .flag = &takes_defaults}};
    struct cli_list words = {.count = 0};
    struct answers a = {.evidence.p = NULL};
    struct err err = {.code = 0};
    struct stat st;
    for (size_t i = 0; i < QUESTION_COUNT; i++)
        options[2 + i] = (struct cli_option){questions[i].option, .value = &given[i]};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count > 0)
        return cli_usage("policy new takes only options; --out names the file");
    if (out != NULL && stat(out, &st) == 0 && S_ISREG(st.st_mode))
        return cli_usage("--out: %s exists; name another file", out);
    code = interview(&a, given, takes_defaults, &err) == 0 ? deliver(&a, out) : cli_fail(&err, false);
    buf_done(&a.evidence);
    return code;
}
