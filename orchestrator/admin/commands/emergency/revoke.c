/* revoke: `enfilade revoke`, which finds out what each name is, and revokes it. */
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/emergency/emergency.h"
#include "orchestrator/admin/commands/emergency/machines.h"
#include "orchestrator/admin/publish/revoke_names.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/shell_word.h"
#include <stdio.h>

struct meanings {
    bool has[REVOKE_KIND_COUNT];
};

struct arguments {
    struct emergency_options common;
    struct meanings given;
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

static size_t count_meanings(const struct meanings *m)
{
    size_t count = 0;
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++)
        count += m->has[kind];
    return count;
}

static struct description list_flags(const struct meanings *m, const char *separator)
{
    struct description flags = {""};
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++)
        if (m->has[kind])
            description_add(&flags, separator, "--%s", kinds[kind].flag);
    return flags;
}

static struct meanings meanings_of(const struct shelf *s, const char *name)
{
    struct meanings m = {};
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++)
        m.has[kind] = revoke_names_has_meaning(s, kind, name);
    if (count_meanings(&m) == 0)
        m.has[REVOKE_WORKLOAD] = machines_is_name(s, name);
    return m;
}

/* After a theft, nobody should first have to find out which of these roles the key has. */
static int choose_given(const struct meanings *given, const struct shelf *s, const char *name, struct meanings *ret,
                        struct err *err)
{
    struct meanings m = meanings_of(s, name);
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++)
        m.has[kind] &= given->has[kind];
    if (count_meanings(&m) == 0)
        return err_set(err, ERR_NOT_FOUND, "nothing was revoked, because '%.70s' is no name for %s", name,
                       list_flags(given, " or ").text);

    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++)
        if (given->has[kind] && !m.has[kind])
            (void)fprintf(stderr, "enfilade: note: no %s has the name %s\n", kinds[kind].word, name);
    *ret = m;
    return 0;
}

/* Only the root role can undo a revocation, and a meaning that is left out may be the stolen key. So a name with
 * several meanings is never guessed. */
static int choose_only(const struct shelf *s, const char *name, struct meanings *ret, struct err *err)
{
    const struct meanings m = meanings_of(s, name);
    if (count_meanings(&m) == 1) {
        *ret = m;
        return 0;
    }

    if (count_meanings(&m) > 1)
        return err_set(err, ERR_USAGE,
                       "nothing was revoked, because '%.70s' has several meanings: add %s. To revoke all of them, run "
                       "`enfilade revoke %s %s`",
                       name, list_flags(&m, " or ").text, list_flags(&m, " ").text, shell_word(name).text);
    return err_set(
        err, ERR_NOT_FOUND,
        "nothing was revoked, because no workload, node, member, approver, signer or build has the name '%.70s'. "
        "`enfilade device list` and `enfilade network status` show the names. A fleet's machine needs its whole name "
        "from `enfilade audit report`, like web-7.525544ad73df. A hash needs --standing or "
        "--pcr11, and an administrator's key is replaced with `enfilade plan`",
        name);
}

static struct emergency_target target_of(const struct shelf *s, const char *name, enum revoke_kind kind,
                                         const struct meanings *revoked)
{
    struct emergency_target t = {.kind = kinds[kind].word, .name = name, .option = kinds[kind].option};
    const bool still_approves = !revoked->has[REVOKE_APPROVER] && revoke_names_has_meaning(s, REVOKE_APPROVER, name);
    if (kind == REVOKE_MEMBER)
        (void)snprintf(
            t.undo, sizeof(t.undo),
            "Its stored versions, logins%s count until its key is removed with `enfilade "
            "remove` or replaced. The administrators can undo this with `enfilade plan --lift-revocation "
            "member/%.200s --sign`.%s",
            revoked->has[REVOKE_APPROVER] ? " and signatures on changes" : ", approvals and other signatures",
            shell_word(name).text,
            still_approves ? " To stop its approvals now, repeat this command with --approver instead." : "");
    else if (kinds[kind].remedy == NULL)
        (void)snprintf(t.undo, sizeof(t.undo),
                       "The administrators can undo this with `enfilade plan --lift-revocation %s%.70s --sign`.%s",
                       kind == REVOKE_WORKLOAD ? "workload/" : "", name,
                       kind == REVOKE_NODE && change_role_has_name(shelf_root(s), ROLE_STATUS, name)
                           ? " Its status key stays valid until a change removes the node."
                           : "");
    else
        (void)snprintf(t.undo, sizeof(t.undo), "This is permanent. If it was a mistake, %s.", kinds[kind].remedy);
    return t;
}

static int resolve(const void *arguments, const struct shelf *s, const char *name, struct renew_changes *changes,
                   struct emergency_targets *targets, struct err *err)
{
    const struct meanings *given = &((const struct arguments *)arguments)->given;
    struct meanings m = *given;
    if (count_meanings(given) == 0)
        TRY(choose_only(s, name, &m, err));
    else if (count_meanings(given) > 1)
        TRY(choose_given(given, s, name, &m, err));

    changes->are_devices_checked = !given->has[REVOKE_WORKLOAD] || count_meanings(given) > 1;
    for (enum revoke_kind kind = 0; kind < REVOKE_KIND_COUNT; kind++) {
        if (!m.has[kind])
            continue;

        const struct emergency_target t = target_of(s, name, kind, &m);
        TRY(emergency_add_target(targets, &t, err));
        TRY(revoke_names_add(s, kind, name, changes, err));
    }
    return 0;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    const bool has_several = count_meanings(&a->given) > 1;
    if (has_several && (a->given.has[REVOKE_STANDING] || a->given.has[REVOKE_PCR11]))
        return err_set(err, ERR_USAGE, "--standing and --pcr11 take hashes, so each needs a command of its own");

    const struct emergency command = {.verb = "revoked",
                                      .by_file = "--revoke-device or --revoke-node",
                                      .resolve = resolve,
                                      .arg = a,
                                      .needs_all_policies = has_several};
    return emergency_run(&command, &a->common, operands, err);
}

static const struct command_option options[] = {
    OPTION_FLAG(struct arguments, given.has[REVOKE_WORKLOAD], "workload",
                "NAME is a workload, or a machine of a fleet."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_NODE], "node", "NAME is a node."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_MEMBER], "member",
                "NAME is a holder or writer of a team, or its whole key."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_APPROVER], "approver",
                "NAME is an approver in a policy, or one whole key of that approver. If too few approvers remain, "
                "that closes secrets, which the command then names."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_SIGNER], "signer",
                "NAME is a signer of builds or issuer keys, or its whole key."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_BUILD], "build", "NAME is a signed build, such as web@41."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_STANDING], "standing", "NAME is the hash of a standing approval."),
    OPTION_FLAG(struct arguments, given.has[REVOKE_PCR11], "pcr11",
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
        "key, and can be repeated. It finds out what NAME is, unless that is a hash or has several meanings. With "
        "several options, it revokes each of those meanings that NAME has.\n\n"
        "The administrators can undo the revocation of a workload, a node or a member with `enfilade plan "
        "--lift-revocation`. Other revocations cannot be lifted one by one. A revocation does not take back a secret "
        "that was already opened, so replace those.",
    .example = "enfilade revoke web-1\nenfilade revoke --member --approver bob",
    .exit_codes = EMERGENCY_EXIT_CODES,
    .locks_memory = true,
    .run = run,
};
