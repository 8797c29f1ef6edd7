/* finding_names: the one table of the findings that `network status` reports.
 *
 * Monitors select findings by name, so a name that was released keeps its spelling and its meaning. It is the subject
 * and then the condition, and the JSON has it in lower case with hyphens. Causes share a name if a monitor would treat
 * them alike. After adding a row, run deploy/man/reference.py, which copies the meanings and cures into the manual, and
 * `tests/run advice.names`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDING_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDING_NAMES_H

/* X(name, mildest state, worst state, meaning, cure). Links are relative to deploy/manual/reference/metrics.md. */
#define FINDING_TABLE(X)                                                                                               \
    X(NODE_UNREACHABLE, DEGRADED, OUTAGE, "A node's port for workloads does not answer this machine.",                 \
      "Start the node, or open the firewall.")                                                                         \
    X(NODE_REFUSING, DEGRADED, OUTAGE, "A node refuses every workload, or a configuration server is not ready.",       \
      "Fix the cause that the finding gives.")                                                                         \
    X(NODE_UNCONFIRMED, DEGRADED, DEGRADED, "A node has too few mirrors for stages with `audit: confirmed`.",          \
      "Bring back its mirrors.")                                                                                       \
    X(NODE_UNKNOWN, DEGRADED, DEGRADED, "A node's port answers, but the node did not report its state.",               \
      "Wait until it has the documents with your key, or read its journal.")                                           \
    X(NODE_REVOKED, WARNING, WARNING, "The status revokes a node of the roster.",                                      \
      "[Replace the node](../nodes.md#replace-a-node), or remove it.")                                                 \
    X(NODE_EXCLUDED, WARNING, WARNING, "You named the node with `--without`.", "Nothing needs to be done.")            \
    X(NODE_NOT_COSIGNING, DEGRADED, OUTAGE, "A node does not cosign the other nodes' logs.",                           \
      "Fix its token, clock or disk, as the finding says.")                                                            \
    X(NODE_DOCUMENTS_BEHIND, DEGRADED, DEGRADED, "A node has older documents than the others.",                        \
      "Check its connections. It catches up by itself.")                                                               \
    X(NODE_DOCUMENTS_DIFFERENT, DEGRADED, DEGRADED, "A node's documents conflict with the others', or do not verify.", \
      "Read its journal. The next status merges statuses that differ.")                                                \
    X(NODE_DOCUMENTS_SKIPPED, WARNING, WARNING, "A node could not accept a document, and serves without it.",          \
      "Replace or remove that file, and reload the node.")                                                             \
    X(NODE_RELEASE_OLD, DEGRADED, OUTAGE, "A node runs a release that is too old, so this one refuses it.",            \
      "Upgrade the node.")                                                                                             \
    X(NODE_LINK_MISSING, WARNING, WARNING, "Two nodes answer, but one has no connection to the other.",                \
      "Open the firewalls and routes to the port for nodes.")                                                          \
    X(NODE_STORE_FILLING, WARNING, WARNING, "A node's store fills faster than it can be pruned.",                      \
      "[Give it more space, or keep entries for less time](../guides/maintenance.md#disk-space).")                     \
    X(NODE_OPERATOR_LEFT, WARNING, WARNING, "A former administrator still operates a node.",                           \
      "[Replace the node](../nodes.md#replace-a-node), or add that person as an auditor.")                             \
    X(NODE_OPERATOR_REVOKED, WARNING, WARNING, "A revoked member operates a node, and can store versions through it.", \
      "Revoke the node too, unless only the key was stolen.")                                                          \
    X(TOKEND_RECORD_FULL, WARNING, WARNING,                                                                            \
      "A tokend has no room left in [its record of uses](configuration.md#the-record-of-uses).",                       \
      "[Look for a break-in](../emergencies/break-in.md), and enlarge the file.")                                      \
    X(TOKEND_RECORD_FAILING, WARNING, WARNING, "A tokend cannot keep its record of uses.",                             \
      "Give it a place for that file as its journal says, and restart it.")                                            \
    X(TPM_CHECK_OFF, WARNING, WARNING,                                                                                 \
      "A host does not enforce [tokend's own checks](../guides/maintenance.md#the-tpm-check).",                        \
      "Run `enfilade node tpm-check on` there.")                                                                       \
    X(TPM_CHECK_LIST_STALE, DEGRADED, DEGRADED,                                                                        \
      "A tokend cannot update the list for those checks, and serves from the old one.",                                \
      "Make room on its disk, or fix the other cause that the finding gives.")                                         \
    X(CLOCK_DRIFTING, WARNING, WARNING,                                                                                \
      "A node's clock differs from this machine's by more than half of what the nodes accept.",                        \
      "Synchronise both clocks.")                                                                                      \
    X(CLOCK_DIFFERENT, DEGRADED, DEGRADED,                                                                             \
      "A node's clock differs from this machine's by more than the nodes accept.",                                     \
      "[Correct the wrong clock](../emergencies/clock.md).")                                                           \
    X(CLOCK_JUMPED, DEGRADED, DEGRADED, "A node's clock has jumped in the last five minutes.",                         \
      "Correct it, or wait if it is right now.")                                                                       \
    X(LOG_COPY_FROZEN, DEGRADED, DEGRADED, "A node has frozen its copy of another node's log.",                        \
      "Run `enfilade audit status`, and [look for a fork](../guides/audit.md#forks).")                                 \
    X(LOG_COPY_DAMAGED, DEGRADED, DEGRADED, "A node's copy of another node's log fails verification.",                 \
      "Run `enfilade audit status`, and [fetch the copy again](#enfiladecopydamaged).")                                \
    X(LOG_COPIES_TOO_FEW, WARNING, WARNING, "A log, or the names in it, are complete on too few nodes.",               \
      "Restore or replace no further node until the copies have arrived.")                                             \
    X(NETWORK_NOT_SERVING, OUTAGE, OUTAGE, "No HSM node serves workloads.", "Follow the findings about the nodes.")    \
    X(NETWORK_NO_MAJORITY, DEGRADED, DEGRADED,                                                                         \
      "No majority of the nodes answers and agrees, so nothing can be published and the report may be outdated.",      \
      "Bring back the nodes.")                                                                                         \
    X(NETWORK_DOCUMENTS_INVALID, OUTAGE, OUTAGE,                                                                       \
      "The status, root, roster or inventory is missing or has expired, so nothing is released.",                      \
      "Renew or publish the document that the finding names.")                                                         \
    X(NETWORK_HALT, WARNING, WARNING, "The network, a node or a policy that has secrets is halted.",                   \
      "[Lift the halt](../emergencies/halt.md) once its reason has ended.")                                            \
    X(NETWORK_LIMIT_NEAR, WARNING, WARNING,                                                                            \
      "The revocations, workloads, halts, policies or members, or the size of a change, are at three quarters of "     \
      "[their limit](limits.md#counts-that-only-grow).",                                                               \
      "Reduce that count as the finding says.")                                                                        \
    X(JOIN_LIMIT_NEAR, WARNING, WARNING, "A node's table of requests to join is nearly full.",                         \
      "Unless thousands of machines are joining, block the addresses that send them.")                                 \
    X(REPORT_INCOMPLETE, OK, DEGRADED,                                                                                 \
      "Status could not read something that it checks, such as the secrets, changes or signed builds.",                \
      "Fix the error that the finding gives, and run it again.")                                                       \
    X(SIGNER_ABSENT, WARNING, OUTAGE, "No signer is active. All secrets close when the status expires.",               \
      "Start [the signer](../guides/planning.md#the-signer).")                                                         \
    X(SIGNER_STANDBY_ABSENT, WARNING, WARNING, "The root lists a host's status key, but no signer runs there.",        \
      "Run `enfilade node start` there, or give the host a new key.")                                                  \
    X(SIGNER_EXCLUDED, WARNING, WARNING, "The node that you named with `--without` runs the active signer.",           \
      "Check that a standby runs before you stop it.")                                                                 \
    X(SIGNER_KEYS_UNUSABLE, WARNING, OUTAGE, "A status key is a hardware key that cannot sign the status.",            \
      "Leave the role to hosts, as the finding says.")                                                                 \
    X(SIGNER_LINK_MISSING, WARNING, WARNING, "A signer has no connection to a serving node.",                          \
      "Check the firewalls, routes and name servers of its host.")                                                     \
    X(SIGNER_FAULT, WARNING, WARNING, "A signer cannot renew the status or write its cache.",                          \
      "Fix the fault that the finding gives.")                                                                         \
    X(STATUS_EXPIRY, WARNING, WARNING, "The status expires soon, or has expired.",                                     \
      "Start the signer, or run `enfilade document status` with a status key.")                                        \
    X(STATUS_DIVERGED, DEGRADED, DEGRADED, "The nodes hold statuses that have diverged.",                              \
      "Wait for the next status, which merges them.")                                                                  \
    X(STATUS_VERSION_UNKNOWN, OUTAGE, OUTAGE, "The status names a version of a document that the nodes do not have.",  \
      "Unless it is still being published, [treat the status key as stolen](../emergencies/status-key.md).")           \
    X(DOCUMENT_EXPIRY, WARNING, WARNING, "The root, roster, inventory or a policy expires soon, or has expired.",      \
      "[Renew the documents](../guides/planning.md#renew-the-documents).")                                             \
    X(DOCUMENT_DATE_UNCHOSEN, WARNING, WARNING, "An earlier release gave an expiry date to documents.",                \
      "Sign the signer's proposal, or run `enfilade plan --renew`.")                                                   \
    X(DOCUMENT_DATED_AHEAD, WARNING, WARNING, "A clock that was ahead has dated a document.",                          \
      "Run `enfilade plan --renew --sign`.")                                                                           \
    X(COLLATERAL_EXPIRY, WARNING, WARNING, "Collateral expires soon, or has expired.",                                 \
      "Read `journalctl -u enfilade-collateral`, or import new collateral.")                                           \
    X(COLLATERAL_MISSING, WARNING, WARNING, "A policy asks for evidence for which a node has no valid collateral.",    \
      "Import it with `enfilade collateral import`.")                                                                  \
    X(COLLATERAL_TCB_RECOVERY, WARNING, WARNING,                                                                       \
      "Intel's next evaluation downgrades machines that have opened secrets.",                                         \
      "Update their hosts, or set `tcb_grace_days`.")                                                                  \
    X(ISSUER_KEYS_EXPIRY, WARNING, WARNING, "The keys of a token issuer expire soon, have expired or are missing.",    \
      "Their signers run `enfilade issuer publish`.")                                                                  \
    X(DEVICE_CA_EXPIRY, WARNING, WARNING, "A device CA expires soon, or has expired.",                                 \
      "List a new one in the root, or [do without device CAs](earlier-releases.md#do-without-device-cas).")            \
    X(CHANGE_CONFLICTING, WARNING, WARNING, "Two pending changes conflict.",                                           \
      "Finish one, and propose the other again afterwards.")                                                           \
    X(CHANGE_NOT_APPLIED, WARNING, WARNING, "A change has all its signatures, but is not applied yet.",                \
      "The finding says what it waits for. [Finish a replacement](../nodes.md#repair-the-shares), or [give it "        \
      "up](../guides/maintenance.md#give-up-a-replacement).")                                                          \
    X(CHANGE_LOST, OK, OK, "A change was not applied, because the network has changed in another way.",                \
      "If it is still wanted, its proposer runs their command again. The note ends then, or after a week.")            \
    X(CHANGE_OF_SECRET_WAITING, OK, OK,                                                                                \
      "A change that restores or destroys versions of a secret waits for the policy role.",                            \
      "`enfilade change list` shows it.")                                                                              \
    X(REPLACEMENT_UNFINISHED, WARNING, WARNING,                                                                        \
      "A node is the successor of another, but no change is about to remove that one. An urgent change has overtaken " \
      "the replacement, or it has waited for two months.",                                                             \
      "Run `enfilade repair --replace OLD=NEW` and remove the old node, or remove the new one.")                       \
    X(REPAIR_WAITING, WARNING, WARNING, "An operator has consented to a repair that is not finished.",                 \
      "Run `enfilade repair`, or withdraw the consent.")                                                               \
    X(REPAIR_LIMIT_NEAR, WARNING, WARNING, "The repair records of secrets approach a limit.",                          \
      "Their owners put them again, or reseal them.")                                                                  \
    X(SECRET_CLOSED, OUTAGE, OUTAGE,                                                                                   \
      "Secrets that have not expired cannot be opened. There is one finding for each cause.",                          \
      "Fix the cause that the finding gives.")                                                                         \
    X(SECRET_NO_SPARE, WARNING, WARNING, "Secrets tolerate no further node failure.",                                  \
      "Bring back the nodes that are down. If all serve, repair the secrets or put them again, as the finding says.")  \
    X(SECRET_MEMBER_LOST, WARNING, WARNING, "Secrets have lost a member, but still have a spare one.",                 \
      "Bring back the node, or run `enfilade repair`.")                                                                \
    X(SECRET_OLDER_MEMBER_LOST, OK, WARNING,                                                                           \
      "Older, withdrawn or removed versions have lost a member. It is a note unless a repair can replace it.",         \
      "Run `enfilade repair`.")                                                                                        \
    X(SECRET_SHARE_UNVERIFIED, WARNING, WARNING, "Secrets have a rebuilt share that no walk has verified yet.",        \
      "Open each of them with a workload.")                                                                            \
    X(SECRET_CONFLICTING, DEGRADED, DEGRADED, "The nodes hold two different values as one version of a secret.",       \
      "Its owner puts the right one again.")                                                                           \
    X(SECRET_NO_WORKLOAD, OK, OK, "A policy admits no workload to a secret.",                                          \
      "Run `enfilade add --workloads NAME --for PREFIX`.")                                                             \
    X(SECRET_EXPIRY, WARNING, WARNING,                                                                                 \
      "A version of a secret expires soon. If very many do, one finding counts the rest, including expired ones.",     \
      "Its owner renews it.")                                                                                          \
    X(SECRET_EXPIRED, WARNING, WARNING, "A version of a secret has expired.", "Its owner renews or removes it.")       \
    X(SECRET_DATE_UNCHOSEN, OK, WARNING,                                                                               \
      "An earlier release gave an expiry date to secrets. It is a note for a resealed secret, whose owner may have "   \
      "chosen the date.",                                                                                              \
      "Each owner runs `enfilade renew --keep-dates`, or puts a resealed secret again.")                               \
    X(SECRET_WITHDRAWN, OK, WARNING,                                                                                   \
      "A status has withdrawn a secret's current version. It is a note if the secret has no name, or if the root no "  \
      "longer lists its owner.",                                                                                       \
      "[Lift the withdrawal](../emergencies/status-key.md#undo-what-the-thief-has-done), or have the owner remove "    \
      "the secret or put a new value.")                                                                                \
    X(SECRET_OLDER_WITHDRAWN, OK, OK, "A status has withdrawn older versions.",                                        \
      "`enfilade secret list --all --removed` lists them.")                                                            \
    X(SECRET_DELETION_NEAR, OK, OK,                                                                                    \
      "The nodes will delete a removed secret within a week. The finding says who has removed it.",                    \
      "An owner who still needs it runs `enfilade secret restore NAME`.")                                              \
    X(SECRET_VERSIONS_SET_ASIDE, WARNING, WARNING, "A node has set aside what a former member of a team signed.",      \
      "An owner runs `enfilade secret history NAME`, which says how to adopt a version.")                              \
    X(SECRET_UNDER_OLD_POLICY, OK, OK, "Current values are still under their prefix's old policy.",                    \
      "[Put new values](../guides/policies.md#fit-a-policy-to-the-network).")                                          \
    X(SECRET_OLDER_UNDER_OLD_POLICY, OK, WARNING,                                                                      \
      "Earlier or removed versions are still under an old policy. It is a warning if one person can read them.",       \
      "An owner withdraws them.")                                                                                      \
    X(SECRET_UNDER_OTHER_PREFIX, WARNING, WARNING,                                                                     \
      "A current value is under the policy of another prefix, whose workloads can open it.",                           \
      "Change it at its source, and put it under its own prefix's policy.")                                            \
    X(SECRET_OF_FORMER_OWNER, WARNING, WARNING,                                                                        \
      "A prefix has a new owner, but only the former one has a value for some names.",                                 \
      "The new owner [puts the secrets](../leaving/new-owner.md).")                                                    \
    X(SECRET_EXPOSED, WARNING, WARNING,                                                                                \
      "The owner's key alone can move an envelope of an earlier release to a weaker template.",                        \
      "Its owner reseals it, and a status withdraws the earlier versions.")                                            \
    X(LARGE_VALUE_UNAVAILABLE, OUTAGE, OUTAGE, "A large value has no copy on a reachable node.",                       \
      "Start the nodes that are down, or import a backup of the data.")                                                \
    X(LARGE_VALUE_COPY_LOST, WARNING, WARNING, "A large value has lost a copy.",                                       \
      "Start the nodes that should have one. They fetch it by themselves.")                                            \
    X(TOKEN_KEY_MISSING, DEGRADED, DEGRADED, "A node's HSM lacks a token key.",                                        \
      "[Restore the node](../nodes.md#restore-or-move-a-node) from a backup that has the key, or import the key "      \
      "again.")                                                                                                        \
    X(TOKEN_KEY_UNKNOWN, OK, OK, "A node has not listed its token keys.", "Start the node and its tokend.")            \
    X(TOKEN_KEY_SINGLE_NODE, OK, OK, "A token key is in a single node's HSM, and works only while that node serves.",  \
      "If it must survive that node, import it at several.")                                                           \
    X(TOKEN_KEY_UNPROTECTED, WARNING, WARNING,                                                                         \
      "The owner's key alone can allow a token key to be used under any template.",                                    \
      "Run `enfilade-tokend key` again with `--weakest`.")                                                             \
    X(ACCESS_SINGLE_PERSON, WARNING, WARNING,                                                                          \
      "One person can read or destroy another's secret in a way that no policy intends.",                              \
      "Do what the finding says. `--full` lists every way.")                                                           \
    X(ACCESS_FORMER_OPERATORS, WARNING, WARNING,                                                                       \
      "People who no longer operate any node could open a current version with the shares that their nodes had.",      \
      "The owner changes the value at its source, and puts it. A reseal ends the warning too, but they can still "     \
      "open the same value in the old version.")                                                                       \
    X(POLICY_WEAK, OK, WARNING,                                                                                        \
      "A prefix's policy is weaker than the one that setup would write for today's nodes. It is a warning if one "     \
      "person can read.",                                                                                              \
      "[Fit the policy](../guides/policies.md#fit-a-policy-to-the-network).")                                          \
    X(POLICY_NO_SPARE, OK, OK, "A policy needs so many of today's nodes that new values have no spare one.",           \
      "Fit the policy.")                                                                                               \
    X(POLICY_UNSIGNED, OK, OK, "The owner of a new prefix has not signed its first policy.",                           \
      "That owner runs the `add` command that the finding gives.")                                                     \
    X(POLICY_OLD_UNUSED, OK, OK, "A prefix has no version left under its old policy.", "Remove that policy.")          \
    X(POLICY_SHARED, OK, OK,                                                                                           \
      "Several prefixes share a policy. Earlier versions count until they are withdrawn, and a removed secret until "  \
      "it is deleted.",                                                                                                \
      "[Separate them](earlier-releases.md#separate-two-prefixes), unless that is intended.")                          \
    X(POLICY_CLOSED, WARNING, WARNING,                                                                                 \
      "A node lets no workload pass a policy or a template, but the secrets still open in another way.",               \
      "Fix the cause that the finding gives.")                                                                         \
    X(POLICY_END_DATE, WARNING, WARNING, "A policy reaches its end date soon, or has reached it.",                     \
      "Change `expires` in its file, or remove the policy.")                                                           \
    X(POLICY_COMMAND_LINE_UNCHECKED, WARNING, WARNING, "A policy's PCRs do not cover the kernel's command line.",      \
      "Add the PCR that the finding names.")                                                                           \
    X(POLICY_KEY_REMOVED, WARNING, WARNING,                                                                            \
      "A policy still trusts a key that was removed or replaced, for example for vouchers.",                           \
      "[Replace the key in the policy](../leaving/policy-keys.md).")                                                   \
    X(BUILD_PHASES_UNMEASURED, WARNING, WARNING,                                                                       \
      "With a signed build, the running system may get the secrets of the initramfs.",                                 \
      "Build and sign a new image, and revoke the old versions.")                                                      \
    X(APPROVERS_TOO_FEW, WARNING, OUTAGE,                                                                              \
      "Too few approvers are left for a workload's requests. It is an outage if the policy has secrets.",              \
      "Add or replace approvers, as the finding says.")                                                                \
    X(APPROVER_LEFT, WARNING, WARNING, "A policy has an approver whose key was removed or replaced.",                  \
      "[Replace or remove that approver](../leaving/approver.md).")                                                    \
    X(ADMINISTRATORS_NO_SPARE, WARNING, WARNING,                                                                       \
      "The root role needs all of its keys, so one lost key would end all changes that it must sign.",                 \
      "Add an administrator with `enfilade add --admins NAME`.")                                                       \
    X(MEMBER_REVOKED, WARNING, WARNING, "A member of a team is revoked, but not yet removed.",                         \
      "[Remove the key](../leaving/member.md).")                                                                       \
    X(PREFIX_SINGLE_OWNER, OK, OK, "Prefixes have only one owner.",                                                    \
      "Add a second with `enfilade add --team PREFIX=NAME`.")                                                          \
    X(OWNER_LIMIT_NEAR, WARNING, WARNING,                                                                              \
      "An owner has used three quarters of the secret names that one key may ever use.",                               \
      "Reuse names, or give new secrets a prefix with another owner key.")                                             \
    X(WORKLOAD_REFUSED, WARNING, WARNING, "A workload that passed a policy before is [refused](#refused-workloads).",  \
      "`enfilade audit explain --workload NAME` says why. After an update, [admit the new "                            \
      "PCRs](../changes.md#update-a-kernel).")                                                                         \
    X(WORKLOAD_NEVER_GRANTED, WARNING, WARNING,                                                                        \
      "An enrolled workload has only ever been refused, either for every secret or under a policy that names it.",     \
      "`enfilade audit explain --workload NAME` says why.")                                                            \
    X(WORKLOAD_REFUSED_EVERYWHERE, WARNING, WARNING,                                                                   \
      "A workload is refused under every policy, because it is revoked or removed, or its CA is no longer listed.",    \
      "Stop it from asking, or enrol it again.")                                                                       \
    X(WORKLOAD_RELEASE_OLD, WARNING, WARNING,                                                                          \
      "A workload has used a release that the nodes refuse, because it could take an older value for the current "     \
      "one.",                                                                                                          \
      "Upgrade the workload, and rebuild each initramfs or image that has its own copy of the client.")                \
    X(WORKLOAD_EVIDENCE_UNVERIFIED, WARNING, WARNING,                                                                  \
      "Somebody has sent a token with an untrusted key, or evidence that lacks collateral. Anybody can cause this.",   \
      "If it is your workload, publish the issuer's keys or import the collateral.")                                   \
    X(WORKLOAD_CERTIFICATE_REFUSED, WARNING, WARNING,                                                                  \
      "Somebody has shown a workload's certificate that has expired or is not valid yet. Anybody can cause this.",     \
      "If it is your workload, renew its certificate or correct the clocks.")                                          \
    X(WORKLOAD_CERTIFICATE_MISSING, WARNING, WARNING, "An enrolled workload has no certificate.",                      \
      "Run `enfilade enroll` there, and then `enfilade device certify NAME`.")                                         \
    X(WORKLOAD_CERTIFICATE_EXPIRY, WARNING, WARNING, "A workload's certificate expires soon, or has expired.",         \
      "Run `enfilade device renew`.")                                                                                  \
    X(WORKLOAD_WITHOUT_EVIDENCE, OK, WARNING,                                                                          \
      "A workload passes a policy without the evidence that others need. It is a warning if its TPM is enrolled.",     \
      "[Enrol it with its TPM](network.md#a-stricter-enrolment), and add it again.")                                   \
    X(WORKLOAD_PERSON_LEFT, WARNING, WARNING, "The laptop of somebody who has left can still ask for secrets.",        \
      "Remove that workload.")                                                                                         \
    X(WORKLOAD_OPENS_FORMER_VALUES, WARNING, WARNING, "Workloads still open the values of a prefix's former owner.",   \
      "Once the new owner has put every secret, run `enfilade enroll` on them.")                                       \
    X(DATA_BACKUP_MISSING, WARNING, WARNING, "No node that answers has backed up the data to other storage.",          \
      "[Schedule the backups](../setup.md#7-schedule-the-backups).")                                                   \
    X(DATA_BACKUP_OLD, WARNING, WARNING, "The newest backup of the data is older than a day.",                         \
      "Check `enfilade-backup.timer` and its journal.")                                                                \
    X(DATA_BACKUP_DAMAGED, WARNING, WARNING, "A backup of the data is damaged or incomplete.",                         \
      "Read `journalctl -u enfilade-backup` on that host.")                                                            \
    X(DATA_BACKUP_DATED_AHEAD, WARNING, WARNING, "A backup of the data is dated in the future, and does not count.",   \
      "Correct the clocks, and run `systemctl start enfilade-backup` there.")                                          \
    X(DATA_BACKUP_SINGLE_HOST, OK, OK, "Only one host saves the data.", "Start the timer on a second host.")           \
    X(KEY_BACKUP_MISSING, WARNING, WARNING, "A node's present keys were never backed up.",                             \
      "[Back them up](../nodes.md#back-up).")                                                                          \
    X(KEY_BACKUP_WITHOUT_HSM, OK, OK, "A backup of a node's keys holds none of the HSM's keys.",                       \
      "[Save those with the vendor's tool](../guides/hsms.md#back-up-and-restore).")

enum finding_name {
#define X(name, mildest, worst, meaning, cure) FINDING_##name,
    FINDING_TABLE(X)
#undef X
};

#endif
