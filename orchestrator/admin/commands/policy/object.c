/* object: `enfilade policy object`, with which an owner stops the repairs of their secrets under one policy. */
#include "common/base/cleanup.h"
#include "common/documents/objection.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/diagnostics.h"
#include <inttypes.h>

static int send_objection(struct loader *l, const struct document *policy, struct err *err)
{
    const struct user_key *key = NULL;
    TRY(loader_key(l, &key, err));

    CLEANUP(buf_done) struct buf note = {.max = NOTE_MAX};
    TRY(objection_sign(policy, shelf_root(l->shelf), &key->signer, &note, err));

    const struct bytes view = buf_view(&note);
    return remote_publish(l->remote, &(struct remote_batch){.notes = &view, .count = 1, .wait = REMOTE_WAIT_ALL}, NULL,
                          err);
}

static int object(struct loader *l, const char *name, uint64_t *ret_version, struct err *err)
{
    struct document *policy = shelf_policy_in_force(l->shelf, bytes_str(name));
    if (l->remote == NULL)
        return err_set(err, ERR_USAGE, "this command needs a connected configuration; run `enfilade connect` first");
    if (policy == NULL)
        return err_set(err, ERR_NOT_FOUND, "the network has no active policy %s", name);
    if (!policy->policy.repair.is_allowed)
        return err_set(err, ERR_USAGE, "policy %s does not allow repair, so there is nothing to object to", name);

    *ret_version = policy->version;
    /* A later version that the owner has signed already would end the objection as soon as it became active. */
    CLEANUP_POINTER(document_unref)
    struct document *newest = document_ref(shelf_find(l->shelf, DOCUMENT_POLICY, bytes_str(name)));
    bool has_later = newest != policy && newest->policy.repair.is_allowed;
    int rc = send_objection(l, policy, err);
    if (rc == 0 && has_later) {
        rc = send_objection(l, newest, err);
        *ret_version = newest->version;
    }
    return rc;
}

static int report(const char *name, uint64_t version, bool json)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, json);
    if (json) {
        json_text(o.json, "policy", name);
        json_number(o.json, "version", version);
    } else {
        buf_printf(&o.out,
                   "Every node has your objection to repairs under version %" PRIu64 " of policy %s. It ends when you "
                   "sign a later version.\n",
                   version, name);
    }
    return diagnostics_output_print(&o);
}

struct arguments {
    const char *config, *key;
    bool json;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    const struct loader_source source = {
        .mode = LOADER_WITH_EXPIRED, .config = cli_config(a->config), .key = a->key, .accepts_minority = true};
    CLEANUP(loader_close) struct loader l = {0};
    uint64_t version = 0;
    TRY(loader_open(&source, &l, err));
    TRY(object(&l, operands.at[0], &version, err));
    return report(operands.at[0], version, a->json);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, key, "key", "KEY", "The owner's key. Default: the one in client.yaml."),
    OPTION_CONFIG(struct arguments, config),
    OPTION_JSON(struct arguments, json),
};

const struct command command_policy_object = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "An owner signs an objection to the active version of the policy NAME, and sends it to every node. From then "
        "on, the nodes give no share of that owner's secrets to another node. Finished repairs stay valid, and nodes "
        "can still rotate their own keys. To allow repairs again, sign the next version of the policy.\n"
        "\n"
        "The command fails if a node has not stored the objection. Run it again when that node is back.",
    .notes = USER_KEY_HELP,
    .example = "enfilade policy object shop",
    .run = run,
};
