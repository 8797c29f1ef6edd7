/* new_fleet: replaces the factors that say who is admitted, in each stage of a prefix's policies.
 *
 * The stages stay, because the stored versions have their shares there. The old and further policies get the same keys,
 * or a removed key could still open the versions under them. */
#include "orchestrator/admin/commands/policy/new_fleet.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "common/evidence/machine_name.h"
#include "common/factors/fleet.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/policy_layout.h"
#include "orchestrator/admin/analysis/prefix_list.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/attest/cert_bundle.h"
#include "orchestrator/client/empty_stage.h"
#include "orchestrator/client/path.h"
#include <openssl/x509v3.h>
#include <stdio.h>

struct fleet {
    const struct new_fleet_order *order;
    json_t *roots;           /* the mark, and then the keys' fingerprints */
    json_t *evidence;        /* a list of factors, or NULL */
    json_t *drafts;          /* {POLICY: its text} */
    struct description left; /* the policies with secrets of the prefix that keep the former keys */
};

static void fleet_done(struct fleet *f)
{
    json_decref(f->roots);
    json_decref(f->evidence);
    json_decref(f->drafts);
}

/* ---- the arguments */

static int add_key(struct fleet *f, X509 *certificate, struct err *err)
{
    uint8_t hash[HASH_LEN];
    if (X509_digest(certificate, EVP_sha256(), hash, NULL) != 1)
        return err_nomem(err);

    if (X509_check_ca(certificate) != 1 || X509_self_signed(certificate, 1) != 1)
        return err_set(err, ERR_USAGE, "this is not a self-signed CA certificate, as `enfilade-fleet key` writes it");
    if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0)
        return err_set(err, ERR_USAGE, "the certificate has expired");
    if (machine_name_is_cloud_root(BYTES_OF(hash)))
        return err_set(err, ERR_USAGE, "this is a cloud's root, which certifies the machines of all its customers");

    const struct value_text hex = hex_text(BYTES_OF(hash));
    json_auto_t *root = json_string(hex.text);
    if (policy_body_list_has(f->roots, root))
        return 0;
    return json_array_append(f->roots, root) == 0 ? 0 : err_nomem(err);
}

static int read_key(struct fleet *f, const char *path, struct err *err)
{
    CLEANUP(cert_bundle_done) struct cert_bundle bundle = {0};
    TRY(cert_bundle_load(&bundle, path, err));
    if (cert_bundle_at(&bundle, 0) == NULL || cert_bundle_at(&bundle, 1) != NULL)
        return err_set(err, ERR_USAGE, "--fleet: %s must have exactly one certificate", path);

    const int rc = add_key(f, cert_bundle_at(&bundle, 0), err);
    return rc == 0 ? 0 : err_wrap(err, rc, "--fleet %s", path);
}

static int read_keys(struct fleet *f, struct err *err)
{
    const struct cli_list *files = f->order->certificates;
    if (files->count == 1 && str_equal(files->at[0], "none"))
        return 0;

    for (size_t i = 0; i < files->count; i++)
        TRY(read_key(f, files->at[i], err));
    return 0;
}

static int read_evidence(struct fleet *f, struct err *err)
{
    if (f->order->evidence.len == 0)
        return 0;

    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    buf_printf(&text, "enfilade: policy/v1\nall:\n%.*s", PRINTF_BYTES(f->order->evidence));

    CLEANUP(draft_done) struct draft converted = {0};
    if (!buf_ok(&text))
        return err_set(err, ERR_USAGE, "--evidence makes the policy too long");
    if (draft_convert(buf_view(&text), &converted, err) != 0)
        return err_wrap(err, ERR_USAGE, "--evidence, as part of the policy");

    f->evidence = policy_body_tree(buf_view(&converted.text));
    return f->evidence != NULL ? 0 : err_nomem(err);
}

/* ---- one policy */

/* Appends the conditions that must all be met. Returns false if memory runs out. */
static bool flatten(json_t *factor, json_t *to)
{
    json_t *any = json_object_get(factor, "any");
    json_t *children = json_array_size(any) == 1 ? any : json_object_get(factor, "all");
    if (children == NULL)
        return json_array_append_new(to, json_deep_copy(factor)) == 0;

    bool is_done = true;
    for (size_t i = 0; i < json_array_size(children); i++)
        is_done &= flatten(json_array_get(children, i), to);
    return is_done;
}

static bool has_keys(const struct fleet *f)
{
    return json_array_size(f->roots) > 1;
}

static bool is_replaced(const struct fleet *f, const json_t *condition)
{
    if (json_object_get(condition, "evidence") != NULL)
        return f->evidence != NULL || !has_keys(f);
    if (json_object_get(condition, "network") != NULL)
        return f->order->networks != NULL;
    return json_object_get(condition, "device_name") != NULL; /* the placeholder of a policy without workloads */
}

/* Without a key, the policy gets that placeholder back. Returns false if memory runs out. */
static bool add_replacements(const struct fleet *f, json_t *to)
{
    json_auto_t *nobody = json_pack("[{s{s[s]}}{s{s[s]}}]", "device_name", "patterns", EMPTY_STAGE_NAME, "device_name",
                                    "patterns", EMPTY_STAGE_OTHER_NAME);
    bool is_done = true;
    if (!has_keys(f))
        is_done = json_array_extend(to, nobody) == 0;
    else if (f->evidence != NULL)
        is_done = flatten(f->evidence, to);

    if (json_array_size(f->order->networks) > 0)
        is_done &= json_array_append_new(to, json_pack("{s{sO}}", "network", "cidrs", f->order->networks)) == 0;
    return is_done;
}

static int set_roots(const struct fleet *f, json_t *conditions, struct err *err)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        json_t *condition = json_array_get(conditions, i), *evidence = json_object_get(condition, "evidence");
        if (evidence == NULL && policy_body_mentions(condition, "evidence"))
            return err_set(err, ERR_USAGE, "its evidence has alternatives, so edit their `ak_roots` by hand");

        const char *format = json_string_value(json_object_get(evidence, "format"));
        if (format == NULL || !str_equal(format, "tpm2") || json_object_get(evidence, "gce_project") != NULL)
            continue;
        if (json_object_set(evidence, "ak_roots", f->roots) != 0)
            return err_nomem(err);
        count++;
    }

    if (count == 0 && has_keys(f))
        return err_set(err, ERR_USAGE,
                       "it needs --evidence with a sample from `enfilade device evidence --attester tpm2`");
    return 0;
}

static int edit_stage(const struct fleet *f, json_t *stage, struct err *err)
{
    json_auto_t *before = json_array(), *after = json_array();
    bool is_done = flatten(json_object_get(stage, "factors"), before) && add_replacements(f, after);
    for (size_t i = 0; i < json_array_size(before); i++)
        if (!is_replaced(f, json_array_get(before, i)))
            is_done &= json_array_append(after, json_array_get(before, i)) == 0;

    if (!is_done || json_object_set_new(stage, "factors", json_pack("{sO}", "all", after)) != 0)
        return err_nomem(err);
    return set_roots(f, after, err);
}

static int check_convertible(const struct fleet *f, const struct document *policy, struct err *err)
{
    if (policy_fleet_is_mixed(policy))
        return err_set(err, ERR_USAGE, "it also has a factor for enrolled workloads, so edit it by hand");
    if (policy_fleet_is_in(&policy->policy))
        return 0;

    if (!policy_devices_admits_nobody(policy))
        return err_set(err, ERR_USAGE,
                       "it admits other workloads, and a fleet needs a prefix of its own. Add one with `enfilade add "
                       "--team PREFIX=NAME,NAME`");
    if (f->evidence == NULL && has_keys(f))
        return err_set(err, ERR_USAGE, "it has no fleet yet, so give --evidence with the output of `policy reference`");
    return 0;
}

static int edit_policy(struct fleet *f, const struct document *policy, struct err *err)
{
    TRY(check_convertible(f, policy, err));

    json_auto_t *rules = policy_draft_tree(policy), *stages = pcr_factors_stages(rules);
    if (rules == NULL || stages == NULL)
        return err_nomem(err);
    for (size_t i = 0; i < json_array_size(stages); i++)
        TRY(edit_stage(f, json_array_get(stages, i), err));

    CLEANUP_POINTER(document_unref) struct document *next = document_ref((struct document *)policy);
    TRY(policy_draft_replace(&next, rules, cli_now_s_ms(), err));
    TRY(precheck_document(next, "its draft", err));
    if (policy_fleet_is_mixed(next))
        return err_set(err, ERR_USAGE, "it has a factor that only an enrolled workload can meet, such as `vouched`");

    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    policy_layout_write(next, &text);
    return json_object_set_new(f->drafts, next->name, json_string(buf_cstr(&text))) == 0 ? 0 : err_nomem(err);
}

/* ---- the prefix */

struct overlap {
    const struct policy *own;
    bool is_found;
};

static void compare_subject(void *overlap, const struct requester *who, enum admitted)
{
    struct overlap *o = overlap;
    const struct admission_question own = {o->own, .assumes_conditions = true};
    o->is_found |= who->subject != NULL && admission_of(&own, who, NULL) != ADMITTED_NO;
}

/* `policy new` copies a prefix's fleet into a further policy, such as one with approvers. */
static bool has_same_fleet(void *own, const struct prefix_entry *e, const struct document *)
{
    struct overlap overlap = {own, false};
    readers_each_other(&(struct admission_question){&e->policy->policy, .assumes_conditions = true}, compare_subject,
                       &overlap);
    return overlap.is_found && policy_fleet_is_in(&e->policy->policy);
}

/* A further policy gets only the keys, because its other conditions may be stricter on purpose. A stolen key must leave
 * the others even if one policy cannot be edited here, so that one is only named. */
static int edit_entry(struct fleet *f, const struct prefix_list *l, const struct prefix_entry *e, struct err *err)
{
    if (e->kind != PREFIX_OWN && mutant("FLEET_OLD_POLICY"))
        return 0;
    if (e->kind <= PREFIX_OLD)
        return edit_policy(f, e->policy, err);

    if (e->kind == PREFIX_FURTHER && e->is_signed) {
        struct fleet only_keys = {&(struct new_fleet_order){0}, .roots = f->roots, .drafts = f->drafts};
        return edit_policy(&only_keys, e->policy, err);
    }
    if (!prefix_list_is_removed(l, e))
        description_add(&f->left, "; ", "%s", prefix_list_describe(l, e).text);
    return 0;
}

/* The policies of a removed team stay in force, and nobody is left who could sign another version of them. */
static int refuse_prefix(const struct prefix_policies *s, const char *prefix, struct err *err)
{
    struct description left = {""};
    const struct description with_slash = printed_text("%s/", prefix);
    if (root_find_prefix(s->root, with_slash.text) != NULL)
        return err_set(err, ERR_USAGE, "--owners: write the prefix with its slash, as %.70s/", prefix);

    for (const struct prefix_policy *p = s->at; p < s->at + s->count; p++)
        if (p->claim.is_claimed && str_equal(p->claim.text, prefix))
            description_add(&left, " ", "policy/%s", p->document->name);
    if (left.text[0] != '\0' && root_find_prefix(s->root, prefix) == NULL)
        return err_set(err, ERR_USAGE,
                       "--owners: %.70s has no owner any more. To close it, remove its policies, also any further "
                       "ones: `enfilade remove %.300s`",
                       prefix, left.text);

    return err_set(err, ERR_USAGE,
                   "--owners: '%.70s' is not a prefix with one policy of its own. `enfilade add --team "
                   "PREFIX=NAME,NAME` adds one",
                   prefix);
}

/* Halted policies count, because a stolen key must leave them before the halt is lifted. */
static int edit_prefix(struct fleet *f, const struct loader *documents, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    prefix_policies_open_with_halted(&s, documents->shelf);

    const struct root_owner *o = root_find_prefix(s.root, f->order->prefix);
    const struct document *own = o != NULL ? prefix_policies_own(&s, o) : NULL;
    if (!policy_prefix_of(own).is_claimed)
        return refuse_prefix(&s, f->order->prefix, err);

    CLEANUP(prefix_list_done) struct prefix_list l = {};
    prefix_list_init(&l, &s, o, (struct prefix_filter){has_same_fleet, (void *)&own->policy});
    TRY(prefix_list_search(&l, documents->remote, PREFIX_SEARCH_ALL, err));

    for (const struct prefix_entry *e = l.at; e < l.at + l.count; e++) {
        const int rc = edit_entry(f, &l, e, err);
        if (rc != 0)
            return err_wrap(err, rc, "nothing was written for %s", policy_label(&s, e->policy->name).text);
    }
    return 0;
}

/* The file may have edits that were never planned. `plan` does not read the copy. */
static int save(const struct fleet *f, const char *policy, const char *text, struct err *err)
{
    char file[NAME_MAX_LEN + 8], copy[NAME_MAX_LEN + 8];
    (void)snprintf(file, sizeof(file), "%s.yaml", policy);
    (void)snprintf(copy, sizeof(copy), "%s.yaml~", policy);

    const struct path path = path_in(f->order->directory, file);
    if (path_is_file(path.text))
        TRY(path_copy(path.text, path_in(f->order->directory, copy).text, err));
    TRY(file_write(path.text, bytes_str(text), 0644, err));

    (void)fprintf(stderr, "enfilade: wrote %s from the version in force; next: enfilade plan\n", path.text);
    return 0;
}

int new_fleet_write(const struct new_fleet_order *order, struct err *err)
{
    CLEANUP(fleet_done) struct fleet f = {order, .roots = json_pack("[s]", FLEET_MARK), .drafts = json_object()};
    if (!path_is_directory(order->directory))
        return err_set(err, ERR_USAGE,
                       "%s is not a directory. Run `enfilade plan --export network.yaml` first, or give the directory "
                       "of the policies with --out",
                       order->directory);
    TRY(read_keys(&f, err));
    TRY(read_evidence(&f, err));

    CLEANUP(loader_close) struct loader l = {0};
    const struct loader_source source = {.config = cli_config(order->config)};
    if (!loader_is_connected(source.config, NULL))
        return err_set(err, ERR_USAGE, "--fleet needs a connected machine; run `enfilade connect INVITATION`");
    TRY(loader_open(&source, &l, err));
    TRY(edit_prefix(&f, &l, err));

    for (EACH_MEMBER(i, f.drafts))
        TRY(save(&f, json_object_iter_key(i), json_string_value(json_object_iter_value(i)), err));

    if (f.left.text[0] == '\0')
        return 0;
    return err_set(err, ERR_USAGE,
                   "the files above can be planned, but these policies keep the fleet's present keys, because they are "
                   "another prefix's or lack the signature of this one's owner: %.300s. Change the keys there too, or "
                   "put those secrets under the prefix's own policy with --earlier withdraw",
                   f.left.text);
}
