/* tpm_check_report: gathers the facts once, and writes them in either form. */
#include "orchestrator/admin/commands/host/tpm_check_report.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/walk/approval_rule.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/host/host_tokens.h"
#include "orchestrator/cli/json.h"

#define REPORT_MAX ((size_t)1 << 30)
#define RESET "`enfilade node tpm-check reset`"

struct facts {
    const struct host_tpm_check *check;
    const char *node;
    int list_code; /* of host_tpm_list_read */
    struct host_tpm_list stored;
    const struct document *root; /* the list's, or else the one from which the next list starts */
    struct buf successors;       /* a line for each open consent */
};

static const char *list_state(const struct facts *f)
{
    if (f->list_code == ERR_NOT_FOUND)
        return "missing";
    return f->list_code != 0 || f->stored.has_damaged_documents ? "damaged" : "ok";
}

static const char *kind_name(enum tpm_list_kind kind)
{
    static const char *const names[] = {
        [TPM_LIST_MISSING] = "missing", [TPM_LIST_UNCHECKED] = "unchecked", [TPM_LIST_CHECKED] = "checked"};
    return names[kind];
}

static size_t policy_count(const struct facts *f)
{
    return f->list_code == 0 ? f->stored.list.policy_count : 0;
}

/* The list is the output of a program that has read the node's bytes. */
static void copy_name(struct bytes name, name_text ret)
{
    words_copy_bytes(ret, sizeof(name_text), name_ok(name) ? name : bytes_str("?"));
}

/* ---- text */

static struct access_names admitted_by(const struct tpm_list *l, const struct tpm_list_policy *p)
{
    struct access_names names = {.count = 0};
    for (size_t i = 0; i < l->key_count; i++) {
        name_text workload;
        if (!tpm_list_admits_at(p, i))
            continue;
        copy_name(tpm_list_workload_at(l, i), workload);
        access_names_add(&names, workload);
    }
    return names;
}

static void write_policies(const struct facts *f, struct buf *out)
{
    int width = (int)strlen("POLICY");
    for (size_t i = 0; i < policy_count(f); i++) {
        const int len = (int)tpm_list_policy_at(&f->stored.list, i).name.len;
        width = len > width ? len : width;
    }
    if (policy_count(f) > 0)
        buf_printf(out, "\n%-*s  ADMITS THE TPM OF\n", width, "POLICY");

    for (size_t i = 0; i < policy_count(f); i++) {
        const struct tpm_list_policy p = tpm_list_policy_at(&f->stored.list, i);
        const struct access_names names = admitted_by(&f->stored.list, &p);
        name_text name;
        copy_name(p.name, name);

        buf_printf(out, "%-*s  ", width, name);
        if (p.kind == TPM_LIST_UNCHECKED)
            buf_str(out, "(not checked, because a stage can be passed without an enrolled TPM)\n");
        else if (p.kind == TPM_LIST_MISSING)
            buf_str(out, "(nobody, because the node has not handed over this policy)\n");
        else
            buf_printf(out, "%s\n", names.count > 0 ? access_names_describe(&names).text : "(nobody)");
    }
}

static void write_approvals(const struct facts *f, struct buf *out)
{
    struct approval_rule rule;
    for (struct cursor c = {f->stored.list.rules}; f->list_code == 0 && approval_rule_next(&c, &rule) == 0;) {
        name_text policy, template;
        copy_name(rule.policy, policy);
        copy_name(rule.template, template);
        buf_printf(out, "Under policy %s", policy);
        if (rule.template.len > 0)
            buf_printf(out, " and its template %s", template);
        buf_printf(out, ", the list demands %u approval%s.\n", rule.count, description_plural(rule.count));
    }
}

static void write_root(const struct document *root, struct buf *out)
{
    buf_printf(out, "root            version %llu of %s\nits hash        ", (unsigned long long)root->version,
               time_text(root->issued_ms).text);
    buf_hex(out, BYTES_OF(root->hash));

    const struct role_keys *role = &root->root.role[ROLE_ROOT];
    buf_printf(out, "\nadministrators  %u of", role->threshold);
    for (size_t i = 0; i < role->count; i++) {
        const char *slash = strrchr(role->keys[i].name, '/');
        buf_str(out, i == 0 ? " " : ", ");
        buf_printable(out, bytes_str(slash != NULL ? slash + 1 : role->keys[i].name));
    }
    buf_str(out, "\n");
}

static void write_state(const struct facts *f, struct buf *out)
{
    buf_printf(out, "%s %s.\n", f->node, host_tpm_check_describe(f->check->host));

    if (f->list_code == 0)
        buf_printf(out, "list            made at %s, from version %llu of the status\n",
                   time_text(f->stored.list.made_ms).text, (unsigned long long)f->stored.list.status_version);
    else
        buf_printf(out, "list            %s\n", list_state(f));
    write_root(f->root, out);
}

static void write_consents(const struct facts *f, struct buf *out)
{
    struct cursor rest = {buf_view(&f->successors)};
    for (struct bytes successor; cursor_line(&rest, &successor) == 0;)
        buf_printf(
            out, "%s has consented to pass shares to %.*s. Ask that operator whether their host enforces the checks.\n",
            f->node, PRINTF_BYTES(successor));
}

/* Status never mentions switching the checks off, because it relies on what the nodes say. */
static void write_advice(const struct facts *f, struct buf *out)
{
    if (!str_equal(list_state(f), "ok"))
        buf_printf(out,
                   "The list is %s: run " RESET ", which makes a new one or says why it cannot. The last resort is "
                   "`enfilade node tpm-check off`.\n",
                   list_state(f));
}

static void write_text(const struct facts *f, struct buf *out)
{
    write_state(f, out);
    buf_str(out, "Compare that hash with the end of what `enfilade invite` prints on an administrator's machine.\n");
    write_policies(f, out);
    write_approvals(f, out);
    write_consents(f, out);
    write_advice(f, out);
}

/* ---- JSON */

static void write_json_policy(const struct facts *f, const struct tpm_list_policy *p, struct json *j)
{
    const struct tpm_list *l = &f->stored.list;
    name_text name;
    copy_name(p->name, name);
    json_open(j, NULL, '{');
    json_text(j, "name", name);
    json_text(j, "state", kind_name(p->kind));

    struct approval_rule rule;
    const int rc = approval_rule_find(l->rules, p->name, BYTES_NONE, &rule);
    json_flag(j, "demands_approvals", rc == 0 || rc == ERR_POLICY);

    json_open(j, "keys", '[');
    for (size_t i = 0; i < l->key_count; i++) {
        if (!tpm_list_admits_at(p, i))
            continue;
        copy_name(tpm_list_workload_at(l, i), name);
        json_open(j, NULL, '{');
        json_text(j, "workload", name);
        json_hex(j, "ak", tpm_list_key_at(l, i));
        json_close(j, '}');
    }
    json_close(j, ']');
    json_close(j, '}');
}

static void write_json_root(const struct document *root, struct json *j)
{
    json_open(j, "root", '{');
    json_number(j, "version", root->version);
    json_number(j, "issued_ms", root->issued_ms);
    json_hex(j, "hash", BYTES_OF(root->hash));

    json_open(j, "administrators", '[');
    for (size_t i = 0; i < root->root.role[ROLE_ROOT].count; i++)
        json_text(j, NULL, root->root.role[ROLE_ROOT].keys[i].name);
    json_close(j, ']');
    json_close(j, '}');
}

static void write_json(const struct facts *f, enum node_change change, struct buf *out)
{
    struct json j = json_begin(out);
    json_text(&j, "node", f->node);
    json_flag(&j, "enforces", host_tpm_check_enforces(f->check->host));
    json_flag(&j, "shares_user", host_tpm_check_shares_user(f->check->host));
    if (change != NODE_CHANGE_UNKNOWN)
        json_flag(&j, "changed", change == NODE_CHANGED);

    json_text(&j, "list", list_state(f));
    if (f->list_code == 0) {
        json_number(&j, "made_ms", f->stored.list.made_ms);
        json_number(&j, "status_version", f->stored.list.status_version);
    }
    write_json_root(f->root, &j);

    json_open(&j, "policies", '[');
    for (size_t i = 0; i < policy_count(f); i++) {
        const struct tpm_list_policy p = tpm_list_policy_at(&f->stored.list, i);
        write_json_policy(f, &p, &j);
    }
    json_close(&j, ']');

    json_open(&j, "successors", '[');
    struct cursor rest = {buf_view(&f->successors)};
    for (struct bytes successor; cursor_line(&rest, &successor) == 0;)
        json_bytes(&j, NULL, successor);
    json_close(&j, ']');
    json_end(&j);
}

int tpm_check_report_print(const struct host_tpm_check *c, enum node_change change, struct err *err)
{
    const struct host *h = c->host;
    struct facts f = {.check = c, .node = h->name};
    f.list_code = host_tpm_list_read(c, &f.stored, &(struct err){0});
    f.root = f.list_code == 0 ? f.stored.root : shelf_root(h->loaded.shelf);
    host_tokens_successors(h, &f.successors);

    struct buf out = {.max = REPORT_MAX};
    if (h->command->json)
        write_json(&f, change, &out);
    else
        write_text(&f, &out);

    host_tpm_list_done(&f.stored);
    buf_done(&f.successors);
    if (cli_print(&out) != EXIT_DONE)
        return err_set(err, ERR_IO, "the command succeeded, but its result could not be printed");
    return 0;
}
