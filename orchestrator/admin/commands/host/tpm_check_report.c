/* tpm_check_report: gathers the facts once, and writes them in either form. */
#include "orchestrator/admin/commands/host/tpm_check_report.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/host/host_tokens.h"
#include "orchestrator/cli/json.h"

#define REPORT_MAX ((size_t)1 << 30)
#define RESET "`enfilade node tpm-check reset`"

struct facts {
    const struct host_tpm_check *check;
    const char *node;
    bool enforces;
    uint64_t disagreements, disagreed_ms;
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

static void write_root(const struct document *root, struct buf *out)
{
    char date[CLOCK_TEXT_LEN + 1];
    clock_text(root->issued_ms, date);
    buf_printf(out, "root            version %llu of %s\nits hash        ", (unsigned long long)root->version, date);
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
    char date[CLOCK_TEXT_LEN + 1];
    if (f->enforces)
        buf_printf(out, "%s enforces the TPM check.\n", f->node);
    else
        buf_printf(out, "%s does not enforce the TPM check, and only counts what it would refuse.\n", f->node);

    buf_printf(out, "disagreements   %llu", (unsigned long long)f->disagreements);
    clock_text(f->disagreed_ms, date);
    if (f->disagreements > 0)
        buf_printf(out, ", the last at %s", date);

    clock_text(f->stored.list.made_ms, date);
    if (f->list_code == 0)
        buf_printf(out, "\nlist            made at %s, from version %llu of the status\n", date,
                   (unsigned long long)f->stored.list.status_version);
    else
        buf_printf(out, "\nlist            %s\n", list_state(f));
    write_root(f->root, out);
}

static void write_unused(const struct facts *f, struct buf *out)
{
    struct access_names unused = {.count = 0};
    for (size_t i = 0; i < policy_count(f); i++) {
        const struct tpm_list_policy p = tpm_list_policy_at(&f->stored.list, i);
        name_text name;
        copy_name(p.name, name);
        if (p.kind == TPM_LIST_CHECKED && !host_tpm_check_has_used(f->check, p.name))
            access_names_add(&unused, name);
    }

    if (unused.count > 0)
        buf_printf(out,
                   "The check has never seen a request here for %s %s. Try one of %s secrets, unless this node holds "
                   "no share of them.\n",
                   unused.count == 1 ? "the policy" : "the policies", access_names_describe(&unused).text,
                   unused.count == 1 ? "its" : "each policy's");
}

static void write_consents(const struct facts *f, struct buf *out)
{
    struct cursor rest = {buf_view(&f->successors)};
    for (struct bytes successor; cursor_line(&rest, &successor) == 0;)
        buf_printf(
            out, "%s has consented to pass shares to %.*s. Ask that operator whether their host enforces the check.\n",
            f->node, PRINTF_BYTES(successor));
}

static bool has_recent_disagreement(const struct facts *f)
{
    return f->disagreements > 0 && tpm_check_is_recent(f->disagreed_ms, clock_system_now_ms());
}

/* Only this command, which reads nothing from the running node, mentions switching the check off. */
static void write_advice(const struct facts *f, struct buf *out)
{
    if (str_equal(list_state(f), "damaged"))
        buf_str(out, "The list is damaged: run " RESET ".\n");
    else if (f->list_code != 0)
        buf_str(out,
                "tokend makes the list when the node hands over its documents. Both must be running, and be of the "
                "same release: restart them with `enfilade node stop` and `enfilade node start`. If that does not "
                "help, tokend's log says why.\n");
    else if (has_recent_disagreement(f))
        buf_str(
            out,
            "The node has asked for a release that this list does not allow, and tokend's log says why. It may "
            "be compromised. If your own workloads are refused, restart the node and tokend with `enfilade node "
            "stop` and `enfilade node start`, so that they are of the same release. If that does not help, run " RESET
            ".\n");

    if (f->enforces && has_recent_disagreement(f))
        buf_str(out, "Switch the check off only as a last resort, because compromised nodes can fake such a fault.\n");
}

static void write_text(const struct facts *f, enum node_change change, struct buf *out)
{
    write_state(f, out);
    if (change == NODE_CHANGED)
        buf_str(out,
                "Compare that hash with the end of what `enfilade invite` prints on an administrator's machine.\n");
    write_policies(f, out);

    if (change == NODE_CHANGED || !f->enforces) {
        write_unused(f, out);
        write_consents(f, out);
    }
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
    json_flag(j, "used", host_tpm_check_has_used(f->check, p->name));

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
    struct json j;
    json_start(&j, out);
    json_open(&j, NULL, '{');
    json_text(&j, "node", f->node);
    json_flag(&j, "enforces", f->enforces);
    if (change != NODE_CHANGE_UNKNOWN)
        json_flag(&j, "changed", change == NODE_CHANGED);
    json_number(&j, "disagreements", f->disagreements);
    json_number(&j, "disagreed_ms", f->disagreed_ms);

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
    json_close(&j, '}');
    buf_str(out, "\n");
}

int tpm_check_report_print(const struct host_tpm_check *c, enum node_change change, struct err *err)
{
    const struct host *h = c->host;
    struct facts f = {.check = c, .node = h->name, .enforces = host_tpm_check_enforces(h)};
    host_tpm_check_disagreements(c, &f.disagreements, &f.disagreed_ms);
    f.list_code = host_tpm_list_read(c, &f.stored, &(struct err){0});
    f.root = f.list_code == 0 ? f.stored.root : shelf_root(h->loaded.shelf);
    host_tokens_successors(h, &f.successors);

    struct buf out;
    buf_init(&out, REPORT_MAX);
    if (h->command->json)
        write_json(&f, change, &out);
    else
        write_text(&f, change, &out);

    host_tpm_list_done(&f.stored);
    buf_done(&f.successors);
    if (cli_print(&out) != EXIT_DONE || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the command succeeded, but its result could not be printed");
    return 0;
}
