/* revoke: `enfilade revoke`, which finds out what each name is, and revokes it. */
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/emergency/emergency.h"
#include "orchestrator/admin/commands/emergency/machines.h"
#include "orchestrator/admin/publish/revoke_names.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/shell_word.h"

struct arguments {
    struct emergency_options common;
    bool is_kind[REVOKE_KIND_COUNT];
};

static const struct {
    const char *word;   /* in the report */
    const char *flag;   /* of this command */
    const char *option; /* of `document status` */
    const char *remedy; /* in place of undoing the revocation */
} kinds[REVOKE_KIND_COUNT] = {
    [REVOKE_WORKLOAD] = {"workload", "workload", "revoke-device", NULL},
    [REVOKE_NODE] = {"node", "node", "revoke-node", NULL},
    [REVOKE_APPROVER] = {"approver", "approver", "revoke-approver", "put a new key into the policy"},
    [REVOKE_SIGNER] = {"signer", "signer", "revoke-build-signer", "put a new key into the policy"},
    [REVOKE_BUILD] = {"build", "build", "revoke-build", "sign a higher version"},
    [REVOKE_STANDING] = {"standing approval", "standing", "revoke-standing", "give a new one"},
    [REVOKE_PCR11] = {"value of PCR 11", "pcr11", "revoke-pcr11", "build and sign a new image"},
    [REVOKE_MEMBER] = {"member", "member", "revoke-member", NULL},
};

/* Only the root role can undo a revocation, and a meaning that is left out may be the stolen key. So a name with
 * several meanings is never guessed. */
static int find_kind(const struct arguments *a, const struct shelf *s, const char *name, enum revoke_kind *ret,
                     struct err *err)
{
    for (*ret = 0; *ret < REVOKE_KIND_COUNT; (*ret)++)
        if (a->is_kind[*ret])
            return 0;

    struct description flags = {""};
    size_t count = 0;
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++) {
        if (!revoke_names_has_meaning(s, kind, name))
            continue;
        description_add(&flags, " or ", "--%s", kinds[kind].flag);
        *ret = kind;
        count++;
    }

    if (count == 1)
        return 0;
    if (count == 0 && machines_is_name(s, name)) {
        *ret = REVOKE_WORKLOAD;
        return 0;
    }
    if (count > 1)
        return err_set(err, ERR_USAGE,
                       "nothing was revoked, because '%.70s' has several meanings: add %s. To revoke more than one of "
                       "those, run the command once for each",
                       name, flags.text);
    return err_set(
        err, ERR_NOT_FOUND,
        "nothing was revoked, because no workload, node, member, approver, signer or build has the name '%.70s'. "
        "`enfilade device list` and `enfilade network status` show the names. A fleet's machine needs its whole name "
        "from `enfilade audit report`, like web-7.525544ad73df. A hash needs --standing or "
        "--pcr11, and an administrator's key is replaced with `enfilade plan`",
        name);
}

static int resolve(const void *arguments, const struct shelf *s, const char *name, struct renew_changes *changes,
                   struct emergency_target *ret, struct err *err)
{
    const struct arguments *a = arguments;
    enum revoke_kind kind;
    TRY(find_kind(a, s, name, &kind, err));
    changes->are_devices_checked = !a->is_kind[REVOKE_WORKLOAD];
    *ret = (struct emergency_target){.kind = kinds[kind].word, .name = name, .option = kinds[kind].option};

    if (kind == REVOKE_MEMBER)
        (void)snprintf(
            ret->undo, sizeof(ret->undo),
            "Its stored versions, logins, approvals and other signatures count until its key is removed with `enfilade "
            "remove` or replaced. The administrators can undo this with `enfilade plan --lift-revocation "
            "member/%.200s --sign`.%s",
            shell_word(name).text,
            revoke_names_has_meaning(s, REVOKE_APPROVER, name)
                ? " To stop its approvals now, repeat this command with --approver instead."
                : "");
    else if (kinds[kind].remedy == NULL)
        (void)snprintf(ret->undo, sizeof(ret->undo),
                       "The administrators can undo this with `enfilade plan --lift-revocation %s%.70s --sign`.%s",
                       kind == REVOKE_WORKLOAD ? "workload/" : "", name,
                       kind == REVOKE_NODE && change_role_has_name(shelf_root(s), ROLE_STATUS, name)
                           ? " Its status key stays valid until a change removes the node."
                           : "");
    else
        (void)snprintf(ret->undo, sizeof(ret->undo), "This is permanent. If it was a mistake, %s.", kinds[kind].remedy);
    return revoke_names_add(s, kind, name, changes, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    const struct emergency command = {
        .verb = "revoked", .by_file = "--revoke-device or --revoke-node", .resolve = resolve, .arg = a};

    size_t flag_count = 0;
    for (size_t i = 0; i < REVOKE_KIND_COUNT; i++)
        flag_count += a->is_kind[i];
    if (flag_count > 1)
        return err_set(err, ERR_USAGE, "give at most one option that says what the names are");
    return emergency_run(&command, &a->common, operands, err);
}

static const struct command_option options[] = {
    OPTION_FLAG(struct arguments, is_kind[REVOKE_WORKLOAD], "workload", "NAME is a workload, or a machine of a fleet."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_NODE], "node", "NAME is a node."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_MEMBER], "member",
                "NAME is a holder or writer of a team, or its whole key."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_APPROVER], "approver",
                "NAME is an approver in a policy, or one whole key of that approver. If too few approvers remain, "
                "that closes secrets, which the command then names."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_SIGNER], "signer",
                "NAME is a signer of builds or issuer keys, or its whole key."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_BUILD], "build", "NAME is a signed build, such as web@41."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_STANDING], "standing", "NAME is the hash of a standing approval."),
    OPTION_FLAG(struct arguments, is_kind[REVOKE_PCR11], "pcr11",
                "NAME is a value of PCR 11, or a file from `systemd-measure sign`."),
    EMERGENCY_ROWS(struct arguments, common),
};

const struct command command_revoke = {
    .operands = "NAME...",
    .operands_min = 1,
    .operands_max = RENEW_CHANGES_MAX,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "The nodes refuse what is revoked at once, even if secrets then no longer open. The command needs the status "
        "key, and can be repeated. It finds out what NAME is, unless that is a hash or has several meanings.\n\n"
        "The administrators can undo the revocation of a workload, a node or a member with `enfilade plan "
        "--lift-revocation`. Other revocations cannot be lifted one by one. A revocation does not take back a secret "
        "that was already opened, so replace those.",
    .example = "enfilade revoke web-1",
    .exit_codes = EMERGENCY_EXIT_CODES,
    .locks_memory = true,
    .run = run,
};
