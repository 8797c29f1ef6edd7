/* walk_report: table and JSON of a walk. */
#include "orchestrator/cli/walk_report.h"
#include "common/base/cleanup.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/warnings.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REPORT_MAX (16u * 1024u * 1024u)
#define SLOW_MS 1000.0
#define AS_ABOVE "refused as above"

/* Did a node refuse the workload for a reason that the policy explains? Such a reason is long, and all nodes give it.
 */
static bool is_not_admitted(const struct enf_visit *v)
{
    return v->denial_id[0] != '\0' && (v->result == ERR_DEVICE || v->result == ERR_EVIDENCE || v->result == ERR_POLICY);
}

static void print_failure(struct walk_report *r, const struct enf_visit *v)
{
    const bool is_repeated = is_not_admitted(v) && str_equal(v->detail, r->printed_refusal);
    snprintf(r->printed_refusal, sizeof(r->printed_refusal), "%s", is_not_admitted(v) ? v->detail : "");
    fprintf(stderr, "enfilade: stage %s: %s: %s%s%s\n", v->stage, v->node, is_repeated ? AS_ABOVE : v->detail,
            v->denial_id[0] != '\0' ? ", denial " : "", v->denial_id);
}

static void on_visit(void *arg, const struct enf_visit *v)
{
    struct walk_report *r = arg;
    if (r->count < WALK_VISITS_MAX)
        r->visits[r->count++] = *v;
    if (r->is_again)
        return;
    if (r->progress && v->result != 0 && v->result != ERR_CLOSED)
        print_failure(r, v);
    else if (r->progress && v->milliseconds > SLOW_MS)
        fprintf(stderr, "enfilade: stage %s: %s: %s after %.0f ms\n", v->stage, v->node,
                v->result == 0 ? "done" : "no longer waited for", v->milliseconds);
}

void walk_report_print_notice(const struct enf_notice *n)
{
    static const char *const severities[] = {[ENF_NOTE] = "note", [ENF_WARNING] = "warning", [ENF_URGENT] = "urgent"};
    fprintf(stderr, "enfilade: %s: %s\n", severities[n->severity], n->text);
}

static void on_notice(void *arg, const struct enf_notice *n)
{
    const struct walk_report *r = arg;
    if (r->progress)
        walk_report_print_notice(n);
}

int walk_report_check(const char *path, struct err *err)
{
    struct stat st;
    char folder[PATH_MAX];
    const char *slash = path != NULL ? strrchr(path, '/') : NULL;
    if (path != NULL && stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return err_set(err, ERR_USAGE, "--report %s: that is a directory, not a file", path);
    if (slash == NULL || slash == path)
        return 0;
    int n = snprintf(folder, sizeof(folder), "%.*s", (int)(slash - path), path);
    if (n >= (int)sizeof(folder) || access(folder, X_OK) != 0)
        return err_set(err, ERR_USAGE, "--report %s: %s", path,
                       strerror(n >= (int)sizeof(folder) ? ENAMETOOLONG : errno));
    return 0;
}

void walk_report_watch(struct walk_report *r, struct enf *e)
{
    r->e = e;
    e->observer = on_visit;
    e->observer_arg = r;
    notices_observe(&e->notices, on_notice, r);
}

void walk_report_again(struct walk_report *r)
{
    r->count = 0;
    r->explanation.len = 0;
    r->is_again = true;
}

void walk_report_give_up(struct walk_report *r)
{
    for (size_t i = 0; r->progress && r->is_again && i < r->count; i++)
        if (r->visits[i].denial_id[0] != '\0')
            print_failure(r, &r->visits[i]);
}

void walk_report_print_heads(void)
{
    fprintf(stderr, "%-14s %-4s %-14s %-28s %9s %8s\n", "stage", "slot", "node", "factors or reason", "ms", "entry");
}

void walk_report_print_visit(const struct enf_visit *v)
{
    char entry[24] = "-";
    if (v->result == 0)
        snprintf(entry, sizeof(entry), "%" PRIu64, v->entry_index);
    fprintf(stderr, "%-14s %-4u %-14s %-28s %9.1f %8s\n", v->stage, v->slot, v->node,
            v->result == 0 ? v->detail : enf_error_name(v->result), v->milliseconds, entry);
}

void walk_report_table(const struct walk_report *r)
{
    walk_report_print_heads();
    for (size_t i = 0; i < r->count; i++)
        walk_report_print_visit(&r->visits[i]);
}

static void put_session(struct json *j, const struct walk_session *s)
{
    json_open(j, "sid_inputs", '{');
    json_hex(j, "eid", BYTES_OF(s->eid));
    json_hex(j, "client_key_hash", BYTES_OF(s->client_key_hash));
    json_hex(j, "client_nonce", BYTES_OF(s->client_nonce));
    json_hex(j, "chain_hash", BYTES_OF(s->chain_hash));
    json_close(j, '}');
    json_hex(j, "sid", BYTES_OF(s->sid));
}

static void put_visit(struct json *j, const struct enf_visit *v)
{
    json_open(j, NULL, '{');
    json_number(j, "stage", v->stage_number);
    json_number(j, "slot", v->slot);
    json_text(j, "node", v->node);
    json_decimal(j, "milliseconds", v->milliseconds);
    json_text(j, "result", enf_error_name(v->result));
    if (v->result == 0) {
        json_hex(j, "link_body", BYTES(v->link_body, v->link_body_len));
        json_hex(j, "entry", BYTES(v->entry, v->entry_len));
        json_bytes(j, "receipt", BYTES(v->receipt, v->receipt_len));
    }
    json_close(j, '}');
}

static void put_failure(struct json *j, const struct enf_visit *v)
{
    json_open(j, NULL, '{');
    json_text(j, "stage", v->stage);
    json_text(j, "node", v->node);
    json_text(j, "code", enf_error_name(v->result));
    json_text(j, "detail", v->detail);
    json_text(j, "denial_id", v->denial_id);
    json_close(j, '}');
}

static void put_failures(struct json *j, const struct walk_report *r)
{
    json_open(j, "failures", '[');
    for (size_t i = 0; i < r->count; i++) {
        if (r->visits[i].result != 0)
            put_failure(j, &r->visits[i]);
    }
    json_close(j, ']');
}

static void put_notices(struct json *j, const struct enf *e)
{
    json_open(j, "notices", '[');
    for (size_t i = 0; e != NULL && i < e->notices.count; i++) {
        const struct enf_notice *n = &e->notices.at[i]->view;
        json_open(j, NULL, '{');
        json_number(j, "severity", (uint64_t)n->severity);
        json_text(j, "what", n->what);
        json_text(j, "name", n->name);
        json_number(j, "when_s", (uint64_t)n->when_s);
        json_text(j, "text", n->text);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void put_explanation(struct json *j, const struct walk_report *r)
{
    if (r->explanation.len > 0)
        json_bytes(j, "explanation", buf_view(&r->explanation));
}

void walk_report_pass(const struct walk_report *r, bool json)
{
    if (!json || (r->e->notices.count == 0 && r->explanation.len == 0))
        return;
    struct buf b = {.max = REPORT_MAX};

    struct json j = json_begin(&b);
    put_explanation(&j, r);
    put_notices(&j, r->e);
    warnings_take(&j);
    json_end_on_stderr(&j);
}

static int fail_in_text(const struct walk_report *r, const struct err *err)
{
    const char *repeated = r->printed_refusal[0] != '\0' ? strstr(err->text, r->printed_refusal) : NULL;
    if (repeated == NULL)
        return cli_fail(err, false);

    struct err shorter = *err;
    const size_t kept_len = (size_t)(repeated - err->text);
    snprintf(shorter.text + kept_len, sizeof(shorter.text) - kept_len, AS_ABOVE "%s",
             repeated + strlen(r->printed_refusal));
    return cli_fail(&shorter, false);
}

int walk_report_fail(const struct walk_report *r, const struct err *err, bool json)
{
    if (!json)
        return fail_in_text(r, err);
    struct buf b = {.max = REPORT_MAX};

    struct json j = json_begin(&b);
    json_text(&j, "error", err_name(err->code));
    json_text(&j, "text", err->text);
    json_number(&j, "exit_code", (uint64_t)err_exit(err->code));
    put_explanation(&j, r);
    put_failures(&j, r);
    put_notices(&j, r->e);
    warnings_take(&j);
    json_end_on_stderr(&j);
    return (int)err_exit(err->code);
}

int walk_report_write(const struct walk_report *r, const struct enf *e, const char *operation, const struct err *result,
                      const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf b = {.max = REPORT_MAX};
    struct json j = json_begin(&b);
    json_number(&j, "version", 1);
    json_text(&j, "network", e->config->network);
    json_text(&j, "operation", operation);
    json_text(&j, "result", enf_error_name(result->code));
    json_text(&j, "text", result->text);
    json_number(&j, "exit_code", (uint64_t)enf_exit_code(result->code));
    if (e->chain != NULL)
        json_bytes(&j, "chain", e->chain->text);
    put_explanation(&j, r);
    if (e->walk != NULL) {
        json_open(&j, "walk", '{');
        put_session(&j, walk_session(e->walk));
        json_open(&j, "visits", '[');
        /* those before were other sessions': documents changed, or somebody lied */
        for (size_t i = walk_earlier_visits(e->walk); i < r->count; i++)
            put_visit(&j, &r->visits[i]);
        json_close(&j, ']');
        json_close(&j, '}');
    }
    put_failures(&j, r);
    put_notices(&j, e);
    json_end(&j);
    return buf_ok(&b) ? file_write(path, buf_view(&b), 0644, err) : err_set(err, ERR_TOO_LONG, "report too long");
}
