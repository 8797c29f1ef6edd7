/* listing: the commands `enfilade secret list`, `history` and `show`. */
#include "common/base/cleanup.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/commands/secret/listing_inside.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include <stdlib.h>

#define OUTPUT_MAX ((size_t)1024 * 1024 * 1024)

static int find_and_print(struct listing *l, struct err *err)
{
    TRY(listing_find(l, err));

    CLEANUP(buf_done) struct buf out;
    buf_init(&out, OUTPUT_MAX);
    if (l->is_export)
        TRY(listing_write_export(l, &out, err));
    else if (l->options.json)
        TRY(listing_write_json(l, &out, err));
    else
        TRY(listing_write_table(l, &out, err));
    return cli_print(&out);
}

static int print_listing(struct listing *l, struct err *err)
{
    int result = find_and_print(l, err);

    for (size_t i = 0; i < l->set_aside_count; i++)
        document_unref(l->set_aside[i]);
    free(l->set_aside);
    free(l->rows);
    remote_secret_done(&l->secret);
    remote_close(l->remote);
    return result;
}

static int run_list(void *arguments, struct operands operands, struct err *err)
{
    struct listing *l = arguments;
    l->prefix = operands.count > 0 ? operands.at[0] : "";
    TRY(listing_check_export(l, err));
    if (!secret_name_is_valid(l->prefix) && !secret_name_is_prefix(l->prefix) && !l->options.json)
        (void)fprintf(stderr, "enfilade: warning: no name can begin with that: %s\n",
                      secret_name_fault(l->prefix).text);
    return print_listing(l, err);
}

static const struct command_option list_options[] = {
    OPTION_FLAG(struct listing, is_of_all_owners, "all", "List the secrets of all owners."),
    OPTION_FLAG(struct listing, is_of_removed, "removed",
                "List the removed and withdrawn versions instead, and until when they can be restored."),
    OPTION_FLAG(struct listing, is_export, "export",
                "Print the list for `enfilade run --export`. This fails if the export would leave something out, and "
                "names it."),
    OPTION_TEXT(
        struct listing, left_kinds, "leave", "KIND,...",
        "Let the export leave out `keys` that stay in an HSM, `large` values, `older` versions, or `closed` "
        "secrets, which are expired, blocked, foreign or set aside. With `rules`, it also takes the secrets that "
        "have approvals, an end date or other rules of their own, which an import does not restore."),
    NAMED_ROWS(struct listing, options),
};

static const char list_description[] =
    "Only secrets that have a name are listed. An owner or a member of a team sees their own secrets, and anybody else "
    "sees those of all "
    "owners.\n"
    "\n"
    "A STATE is `current`, `older`, `expired` (workloads do not fall back to an older version), or `foreign` if the "
    "root gives the name to another owner. The owner can restore a version that is `removed` or `withdrawn`. Only the "
    "administrators can restore one that is `blocked` by the status. In JSON, those three are in the array `removed`, "
    "with `restorable_until` if the nodes will delete them. Without --removed, `withdrawn_count` counts the secrets "
    "whose current version is blocked, if there are any. `value_of` is the version in which the value was put, which "
    "is lower after a reseal. `lost` is true if " VERSIONS_LOST
    ". `recovery` says whether the version is encrypted to its policy's recovery keys: "
    "`current`, `missing`, `outdated` if other keys still open it, or `none` if it needs none.\n"
    "\n"
    "A future quantum computer could open a value whose SEALING is `classical` or `once-classical`. To prevent that, "
    "change the value under a policy with `post_quantum`.";

const struct command command_secret_list = {
    .operands = "[PREFIX]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct listing, list_options),
    .description = list_description,
    .example = "enfilade secret list shop/",
    .exit_codes = "0 done, 1 internal, 2 usage, 3 the nodes do not know your key, 4 too few nodes answer.",
    .locks_memory = true,
    .run = run_list,
};

static int run_history(void *arguments, struct operands operands, struct err *err)
{
    struct listing *l = arguments;
    l->prefix = "";
    l->name = operands.at[0];
    TRY(named_check_name(l->name, err));
    return print_listing(l, err);
}

static const struct command_option history_options[] = {NAMED_ROWS(struct listing, options)};

static const char history_description[] =
    "SIGNER says who has signed each version. Removed and withdrawn versions follow in a second table. They can be "
    "restored until the time under KEPT UNTIL, or with a `-` there until they are destroyed. Numbers may have gaps. In "
    "JSON, each version has its `signer`, and `set_aside` lists the versions and records whose signer has left "
    "the team.";
static const char history_exit_codes[] =
    "0 done, 1 internal, 2 usage or no such secret, 3 the nodes do not know your key, 4 too few nodes answer.";

const struct command command_secret_history = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct listing, history_options),
    .description = history_description,
    .example = "enfilade secret history shop/db",
    .exit_codes = history_exit_codes,
    .locks_memory = true,
    .run = run_history,
};

static const char show_description[] =
    "Prints the workloads and builds that can open the current version, how many people could read it without a "
    "workload, the nodes that hold its shares, and the failures that it tolerates. It describes each other version "
    "that still opens and can be weaker: by its policy, operation or weakest template, by a later end, or by the "
    "checks of the hosts. Then it lists the versions. The "
    "failures are counted as by `enfilade network status`, from the nodes that "
    "serve now. The rest comes from the signed documents. Workloads are compared by their names and by whether they "
    "have a TPM, but not by their measurements.\n"
    "\n"
    "The JSON has the keys of `secret history`, and version, policy, stages, tolerated_failures, critical_regions, "
    "critical_operators, workloads (the first 4,096), workload_count, workloads_complete, admits_unenrolled, builds "
    "and groups. `groups` has the arrays read, read_later, destroy and halt, each with up to 32 groups of `people` and "
    "their `way`. If no workload can open the secret now, `closed` has the reason. All that is about the current "
    "version. Each entry of `weaker_versions` has `versions`, their `differences` (policy, operation, weakest, expires "
    "or checks), and their own policy, workloads and groups.";

static const struct command_option show_options[] = {
    OPTION_FLAG(struct listing, is_full, "full",
                "Also list the smallest groups of people who could read, destroy or halt it, and say whether the TPM "
                "check protects it."),
    NAMED_ROWS(struct listing, options),
};

const struct command command_secret_show = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct listing, show_options),
    .description = show_description,
    .example = "enfilade secret show shop/db",
    .exit_codes = history_exit_codes,
    .locks_memory = true,
    .defaults = &(const struct listing){.shows_access = true},
    .run = run_history,
};
