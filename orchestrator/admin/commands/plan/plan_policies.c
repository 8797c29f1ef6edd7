/* plan_policies: reads the directory of drafts, and gives each of them the next version and new dates. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/documents/diagnose.h"
#include "common/documents/lifetime.h"
#include "common/documents/restore_floor.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/cases_run.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_layout.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define DEPTH_MAX 8u /* of subdirectories, which also ends a loop of symbolic links */

/* ---- one draft */

/* A policy that is new or loses its end date lasts as long as the root, unless nobody chose the root's date. */
static uint64_t choose_lifetime(const struct planning *p, const struct document *newest)
{
    if (newest != NULL && policy_end_ms(newest) == 0)
        return plan_lifetime(p, newest);
    return p->options->lifetime_ms != 0 ? p->options->lifetime_ms : lifetime_renewed(plan_current(p, DOCUMENT_ROOT));
}

static int add_draft(struct planning *p, const char *path, struct policy_draft *d, struct err *err)
{
    const struct planned_policy *other = plan_find_policy(p, d->name);
    const struct document *newest = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(d->name));
    if (d->name[0] == '\0' || !str_equal(d->network, p->file->network))
        return err_set(err, ERR_CONFIG, "%s: a policy needs `enfilade: policy/v1`, `network: %s` and a `name`", path,
                       p->file->network);
    if (other != NULL)
        return err_set(err, ERR_CONFIG, "%s and %s both describe policy %s", other->path.text, path, d->name);
    if (p->policy_count == SHELF_POLICIES_MAX)
        return err_set(err, ERR_CONFIG,
                       "a network has at most %d policies: delete the files of unused ones, and list them under "
                       "`removed`. One policy can serve many secrets",
                       SHELF_POLICIES_MAX);

    struct planned_policy *draft = &p->policies[p->policy_count++];
    WORDS_COPY(draft->path.text, path);
    const uint64_t version = restore_floor_next(p->live->shelf, newest != NULL ? newest->version : 0);
    d->lifetime_ms = choose_lifetime(p, newest);
    if (!d->prefix.is_claimed) /* many tools drop a file's comments */
        d->prefix = policy_prefix_of(newest);
    TRY(policy_draft_document(d, path, version, p->now_ms, &draft->document, err));
    policy_draft_warn_of_start(d, path, p->now_ms);
    if (d->has_ignored_expiry)
        (void)fprintf(stderr,
                      "enfilade: %s: `expires` is ignored beside `version` or `issued`; delete all three lines, or "
                      "keep only `expires` to end the policy then\n",
                      path);

    if (!plan_policy_differs(p, draft))
        return 0;
    if (draft->document->expires_ms <= p->now_ms)
        return err_set(err, ERR_CONFIG, "%s: expires: %s has passed; give a later time, or remove the file", path,
                       d->end);
    TRY(precheck_document(draft->document, path, err));
    return precheck_names(draft->document, path, &plan_final_roster(p)->roster, &plan_final_root(p)->root, err);
}

static int add_text(struct planning *p, const char *path, struct bytes text, struct err *err)
{
    CLEANUP(policy_draft_done) struct policy_draft d;
    TRY(policy_draft_read(text, path, &d, err));
    return add_draft(p, path, &d, err);
}

/* ---- a policy that the planner writes */

/* Finds a name that no policy and no file has, and returns the path of that file. shop/eu/ becomes shop-eu. */
static struct path choose_name(const struct planning *p, const char *stem, name_text ret)
{
    name_text wanted;
    const size_t len = strlen(stem);
    WORDS_COPY_BYTES(wanted, BYTES(stem, len - (stem[len - 1] == '/')));
    for (char *slash = strchr(wanted, '/'); slash != NULL; slash = strchr(slash, '/'))
        *slash = '-';

    const struct path directory = network_file_path(p->options->path, p->file->policies);
    char file[NAME_MAX_LEN + 8];
    for (unsigned number = 1;; number++) {
        (void)snprintf(ret, sizeof(name_text), number == 1 ? "%.50s" : "%.50s-%u", wanted, number);
        (void)snprintf(file, sizeof(file), "%s.yaml", ret);
        if (plan_find_policy(p, ret) == NULL && shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(ret)) == NULL &&
            !(plan_has_files(p) && path_exists(directory.text, file)) &&
            !revoked_is_removed_policy(p->status, bytes_str(ret)))
            return path_in(directory.text, file);
    }
}

int plan_add_rules(struct planning *p, const char *stem, json_t *rules, const struct policy_prefix *claim,
                   struct err *err)
{
    name_text name;
    const struct path path = choose_name(p, stem, name);
    if (json_object_set_new(rules, "name", json_string(name)) != 0)
        return err_nomem(err);

    CLEANUP(policy_draft_done) struct policy_draft d;
    TRY(policy_draft_from_tree(rules, path.text, &d, err));
    d.prefix = *claim;
    TRY(add_draft(p, path.text, &d, err));

    struct planned_policy *draft = &p->policies[p->policy_count - 1];
    buf_init(&draft->unwritten, DOCUMENT_MAX);
    policy_layout_write(draft->document, &draft->unwritten);
    return buf_ok(&draft->unwritten) ? 0 : err_nomem(err);
}

/* ---- test cases */

/* Cases are in STEM-cases.yaml, where STEM is a policy's name, or the name of its file without the extension. */
static const struct planned_policy *policy_of_cases(const struct planning *p, const char *path)
{
    static const char suffix[] = "-cases.";
    const char *file = strrchr(path, '/') + 1;
    for (const struct planned_policy *d = p->policies; d < p->policies + p->policy_count; d++) {
        const size_t len = (size_t)(strrchr(d->path.text, '.') - d->path.text);
        if (strncmp(path, d->path.text, len) == 0 && str_starts_with(path + len, suffix))
            return d;
    }

    const char *end = strstr(file, suffix);
    if (end == NULL)
        return p->policy_count == 1 ? p->policies : NULL;
    name_text name;
    WORDS_COPY_BYTES(name, BYTES(file, (size_t)(end - file)));
    return plan_find_policy(p, name);
}

static int run_cases(const struct planning *p, const char *path, struct err *err)
{
    const struct planned_policy *draft = policy_of_cases(p, path);
    if (draft == NULL)
        return err_set(
            err, ERR_CONFIG,
            "%s has test cases, but its name matches no policy; the cases for web.yaml belong in web-cases.yaml", path);

    CLEANUP(buf_done) struct buf failures;
    struct cases_run run = {.policy = draft->document, .text = &failures, .omits_passed = true};
    buf_init(&failures, DIAGNOSTICS_OUTPUT_MAX);
    TRY(cases_run_file(&run, path, err));
    if (failures.len > 0)
        (void)fwrite(failures.p, 1, failures.len, stderr);

    if (run.failed_count > 0)
        return err_set(err, ERR_POLICY, "%s fails %zu of the %zu test cases in %s; correct the policy or the cases",
                       draft->path.text, run.failed_count, run.count, path);
    (void)fprintf(stderr, "enfilade: %s passes the test cases in %s\n", draft->path.text, path);
    return 0;
}

/* ---- the files of the directory */

enum file_kind {              /* in the order in which they are read */
                 FILE_POLICY, /* any YAML file without cases, so that a mistake in its first line is an error */
                 FILE_JSON_POLICY,
                 FILE_CASES,
                 FILE_MISPLACED_POLICY,
                 FILE_OTHER,
};

/* A file that cannot be converted, such as one with a syntax error, only has to mention the type. */
static bool is_of_type(struct bytes file, const char *path, const char *type)
{
    CLEANUP(buf_done) struct buf plain;
    struct err why = {.code = 0};
    if (normalize_text(file, &plain, NULL, &why) != 0 || plain.len == 0)
        return false;
    if (!bytes_contain(buf_view(&plain), type))
        return false;

    CLEANUP(draft_done) struct draft converted = {0};
    if (draft_convert(buf_view(&plain), &converted, &why) != 0)
        return policy_draft_has_extension(path) || diagnose_has_signatures(buf_view(&plain));

    char found[32];
    const struct yaml_claim claim = {"enfilade", found, sizeof(found)};
    return yaml_claims(buf_view(&converted.text), &claim, 1, &why) == 0 && str_equal(found, type);
}

static bool is_text(struct bytes file)
{
    CLEANUP(buf_done) struct buf plain;
    return normalize_text(file, &plain, NULL, NULL) == 0;
}

static bool is_yaml(const char *path)
{
    return policy_draft_has_extension(path) && strcasecmp(strrchr(path, '.'), ".json") != 0;
}

static enum file_kind kind_of(const char *path, struct bytes text, unsigned depth)
{
    const bool is_read = depth == 0 && policy_draft_has_extension(path);
    if (is_read && is_of_type(text, path, "cases/v1"))
        return FILE_CASES;
    if (is_read && (is_yaml(path) || !is_text(text))) /* Reading it says what is wrong. */
        return FILE_POLICY;
    if (!is_of_type(text, path, "policy/v1"))
        return FILE_OTHER;
    return is_read ? FILE_JSON_POLICY : FILE_MISPLACED_POLICY;
}

/* Names a policy that the plan does not use, unless it is a copy of one that it uses. */
static int read_other_policy(struct planning *p, const char *path, struct bytes text, enum file_kind kind,
                             struct err *err)
{
    struct policy_draft d;
    CLEANUP_POINTER(document_unref) struct document *copy = NULL;
    struct err why = {.code = 0};
    const struct planned_policy *used =
        policy_draft_read(text, path, &d, &why) == 0 ? plan_find_policy(p, d.name) : NULL;
    const bool is_copy = used != NULL && policy_draft_document(&d, path, 1, p->now_ms, &copy, &why) == 0 &&
                         policy_draft_is_same(copy, used->document);
    policy_draft_done(&d);

    if (used == NULL && kind == FILE_JSON_POLICY)
        return add_text(p, path, text, err);
    if (used == NULL)
        plan_cannot_apply(p, "%s is skipped; a policy must be a .yaml, .yml or .json file directly in %s", path,
                          p->file->policies);
    else if (!is_copy)
        plan_cannot_apply(p, "%s is skipped, because %s describes the same policy; remove one of them", path,
                          used->path.text);
    return 0;
}

static int read_file(struct planning *p, const char *path, unsigned depth, enum file_kind wanted, struct err *err)
{
    const bool is_required = depth == 0 && is_yaml(path);
    if (!is_required && !path_is_file(path))
        return 0;

    CLEANUP(buf_done) struct buf text;
    struct err why = {.code = 0};
    if (is_required) {
        TRY(file_read(path, NOTE_MAX, &text, err));
    } else if (file_read(path, NOTE_MAX, &text, &why) != 0) {
        if (wanted == FILE_MISPLACED_POLICY && policy_draft_has_extension(path))
            plan_cannot_apply(p, "%s", why.text);
        return 0;
    }

    if (kind_of(path, buf_view(&text), depth) != wanted)
        return 0;
    if (wanted == FILE_POLICY)
        return add_text(p, path, buf_view(&text), err);
    if (wanted == FILE_CASES)
        return run_cases(p, path, err);
    return read_other_policy(p, path, buf_view(&text), wanted, err);
}

/* Leaves out hidden files and the backups of editors. */
static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && entry->d_name[strlen(entry->d_name) - 1] != '~';
}

static int read_directory(struct planning *p, const char *directory, unsigned depth, enum file_kind wanted,
                          struct err *err)
{
    struct dirent **entries = NULL;
    int count = scandir(directory, &entries, is_visible, alphasort), rc = 0;
    if (count < 0 && depth == 0)
        return file_fault(directory, errno, "read", err);
    if (count < 0)
        plan_cannot_apply(p, "%s cannot be read: %s", directory, strerror(errno));

    for (int i = 0; i < count; i++) {
        const struct path path = path_in(directory, entries[i]->d_name);
        free(entries[i]);
        if (rc != 0)
            continue;
        if (!path_is_directory(path.text))
            rc = read_file(p, path.text, depth, wanted, err);
        else if (wanted == FILE_MISPLACED_POLICY && depth < DEPTH_MAX)
            rc = read_directory(p, path.text, depth + 1, wanted, err);
    }
    free(entries);
    return rc;
}

/* ---- without files */

static bool is_removed(const struct network_file *f, const char *policy)
{
    struct file_removal r;
    for (size_t i = 0; i < f->removed_count; i++)
        if (network_file_removal(f->removed[i], &r) && r.kind == REMOVAL_POLICY && str_equal(r.name, policy))
            return true;
    return false;
}

/* Halted policies get drafts too, because the plan would otherwise remove them. */
static int copy_current_policies(struct planning *p, struct err *err)
{
    for (size_t i = 0; i < p->status->status.document_count; i++) {
        const struct status_entry *e = &p->status->status.documents[i];
        if (e->type != DOCUMENT_POLICY || is_removed(p->file, e->name))
            continue;

        const struct document *policy = change_draft_policy(p->live->shelf, e);
        if (policy == NULL)
            return err_set(err, ERR_DOCUMENTS, "the nodes did not send policy %s; try again", e->name);

        char label[NAME_MAX_LEN + 8];
        (void)snprintf(label, sizeof(label), "policy %s", policy->name);
        CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
        policy_draft_write(policy, &text);
        if (!buf_ok(&text))
            return err_nomem(err);
        TRY(add_text(p, label, buf_view(&text), err));
    }

    if (p->options->admits != NULL)
        TRY(plan_admit(p, err));
    return 0;
}

int plan_read_policies(struct planning *p, struct err *err)
{
    const struct path directory = network_file_path(p->options->path, p->file->policies);
    p->policies = alloc_in(&p->memory, SHELF_POLICIES_MAX, sizeof(*p->policies));
    if (!plan_has_files(p))
        return copy_current_policies(p, err);

    /* In a network with policies, a mistyped directory would halt them all. */
    if (access(directory.text, F_OK) != 0 && errno == ENOENT && !change_guard_has_policies(p->status) &&
        p->options->admits == NULL)
        return 0;

    for (enum file_kind kind = FILE_POLICY; kind < FILE_OTHER; kind++) {
        if (kind == FILE_CASES && p->options->admits != NULL) /* so that the cases test the edited policies */
            TRY(plan_admit(p, err));
        TRY(read_directory(p, directory.text, 0, kind, err));
    }
    return 0;
}
