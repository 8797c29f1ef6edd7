/* finding_names: the one table of the findings that `network status` reports.
 *
 * Monitors select findings by name, so a name that was released keeps its spelling and its meaning. It is the subject
 * and then the condition, and the JSON has it in lower case with hyphens. Causes share a name if a monitor would treat
 * them alike. After adding a row, run deploy/man/reference.py, which copies the meanings into the manual, and
 * `tests/run advice.names`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDING_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_FINDING_NAMES_H

/* X(name, mildest state, worst state, meaning). A meaning also says what to do if the finding's own text may not.
 * Links are relative to deploy/manual/reference/metrics.md. */
#define FINDING_TABLE(X)                                                                                               \
    X(NODE_UNREACHABLE, DEGRADED, OUTAGE,                                                                              \
      "A node's port for workloads does not answer this machine. Start the node, or open the firewall.")               \
    X(NODE_REFUSING, DEGRADED, OUTAGE, "A node refuses every workload, or a configuration server is not ready.")       \
    X(NODE_UNCONFIRMED, DEGRADED, DEGRADED,                                                                            \
      "A node has too few mirrors for stages with `audit: confirmed`. Bring back its mirrors.")                        \
    X(NODE_UNKNOWN, DEGRADED, DEGRADED,                                                                                \
      "A node's port answers, but the node did not report its state. Wait until it has the documents with your key,"   \
      " or read its journal.")                                                                                         \
    X(NODE_REVOKED, WARNING, WARNING, "The status revokes a node of the roster.")                                      \
    X(NODE_EXCLUDED, WARNING, WARNING, "You named the node with `--without`.")                                         \
    X(NODE_NOT_COSIGNING, DEGRADED, OUTAGE, "A node does not cosign the other nodes' logs.")                           \
    X(NODE_DOCUMENTS_BEHIND, DEGRADED, DEGRADED,                                                                       \
      "A node has older documents than the others. Check its connections. It catches up by itself.")                   \
    X(NODE_DOCUMENTS_DIFFERENT, DEGRADED, DEGRADED,                                                                    \
      "A node's documents conflict with the others', or do not verify. Read its journal. The next status merges "      \
      "statuses that differ.")                                                                                         \
    X(NODE_DOCUMENTS_SKIPPED, WARNING, WARNING,                                                                        \
      "A node could not accept a document, and serves without it. Replace or remove that file, and reload the node.")  \
    X(NODE_RELEASE_OLD, DEGRADED, OUTAGE,                                                                              \
      "A node runs a release that is too old, so this one refuses it. Upgrade the node.")                              \
    X(NODE_LINK_MISSING, WARNING, WARNING, "Two nodes answer, but one has no connection to the other.")                \
    X(NODE_STORE_FILLING, WARNING, WARNING, "A node's store fills faster than it can be pruned.")                      \
    X(NODE_OPERATOR_LEFT, WARNING, WARNING, "A former administrator still operates a node.")                           \
    X(NODE_OPERATOR_REVOKED, WARNING, WARNING, "A revoked member operates a node, and can store versions through it.") \
    X(TOKEND_RECORD_FULL, WARNING, WARNING,                                                                            \
      "A tokend has no room left in [its record of uses](configuration.md#the-record-of-uses).")                       \
    X(TOKEND_RECORD_FAILING, WARNING, WARNING, "A tokend cannot keep its record of uses.")                             \
    X(TPM_CHECK_OFF, WARNING, WARNING,                                                                                 \
      "A host does not enforce [tokend's own checks](../guides/maintenance.md#the-tpm-check).")                        \
    X(TPM_CHECK_LIST_STALE, DEGRADED, DEGRADED,                                                                        \
      "A tokend cannot update the list for those checks, and serves from the old one.")                                \
    X(CLOCK_DRIFTING, WARNING, WARNING,                                                                                \
      "A node's clock differs from this machine's by more than half of what the nodes accept.")                        \
    X(CLOCK_DIFFERENT, DEGRADED, DEGRADED,                                                                             \
      "A node's clock differs from this machine's by more than the nodes accept. [Correct the wrong "                  \
      "clock](../emergencies/clock.md).")                                                                              \
    X(CLOCK_JUMPED, DEGRADED, DEGRADED, "A node's clock has jumped in the last five minutes.")                         \
    X(LOG_COPY_FROZEN, DEGRADED, DEGRADED,                                                                             \
      "A node has frozen its copy of another node's log. Run `enfilade audit status`, and [look for a "                \
      "fork](../guides/audit.md#forks).")                                                                              \
    X(LOG_COPY_DAMAGED, DEGRADED, DEGRADED,                                                                            \
      "A node's copy of another node's log fails verification. Run `enfilade audit status`, and [fetch the copy "      \
      "again](#enfiladecopydamaged).")                                                                                 \
    X(LOG_COPIES_TOO_FEW, WARNING, WARNING, "A log, or the names in it, are complete on too few nodes.")               \
    X(NETWORK_NOT_SERVING, OUTAGE, OUTAGE, "No HSM node serves workloads.")                                            \
    X(NETWORK_NO_MAJORITY, DEGRADED, DEGRADED,                                                                         \
      "No majority of the nodes answers and agrees, so nothing can be published and the report may be outdated. "      \
      "Bring back the nodes.")                                                                                         \
    X(NETWORK_DOCUMENTS_INVALID, OUTAGE, OUTAGE,                                                                       \
      "The status, root, roster or inventory is missing or has expired, so nothing is released. Renew or publish "     \
      "the document that the finding names.")                                                                          \
    X(NETWORK_HALT, WARNING, WARNING, "The network, a node or a policy that has secrets is halted.")                   \
    X(NETWORK_LIMIT_NEAR, WARNING, WARNING,                                                                            \
      "The revocations, workloads, halts, policies or members, or the size of a change, are at three quarters of "     \
      "[their limit](limits.md#counts-that-only-grow).")                                                               \
    X(JOIN_LIMIT_NEAR, WARNING, WARNING, "A node's table of requests to join is nearly full.")                         \
    X(REPORT_INCOMPLETE, OK, DEGRADED,                                                                                 \
      "Status could not read something that it checks, such as the secrets, changes or signed builds.")                \
    X(SIGNER_ABSENT, WARNING, OUTAGE, "No signer is active. All secrets close when the status expires.")               \
    X(SIGNER_STANDBY_ABSENT, WARNING, WARNING, "The root lists a host's status key, but no signer runs there.")        \
    X(SIGNER_EXCLUDED, WARNING, WARNING, "The node that you named with `--without` runs the active signer.")           \
    X(SIGNER_KEYS_UNUSABLE, WARNING, OUTAGE, "A status key is a hardware key that cannot sign the status.")            \
    X(SIGNER_LINK_MISSING, WARNING, WARNING, "A signer has no connection to a serving node.")                          \
    X(SIGNER_FAULT, WARNING, WARNING, "A signer cannot renew the status or write its cache.")                          \
    X(STATUS_EXPIRY, WARNING, WARNING, "The status expires soon, or has expired.")                                     \
    X(STATUS_DIVERGED, DEGRADED, DEGRADED, "The nodes hold statuses that have diverged.")                              \
    X(STATUS_VERSION_UNKNOWN, OUTAGE, OUTAGE, "The status names a version of a document that the nodes do not have.")  \
    X(DOCUMENT_EXPIRY, WARNING, WARNING, "The root, roster, inventory or a policy expires soon, or has expired.")      \
    X(DOCUMENT_DATE_UNCHOSEN, WARNING, WARNING, "An earlier release gave an expiry date to documents.")                \
    X(DOCUMENT_DATED_AHEAD, WARNING, WARNING, "A clock that was ahead has dated a document.")                          \
    X(COLLATERAL_EXPIRY, WARNING, WARNING, "Collateral expires soon, or has expired.")                                 \
    X(COLLATERAL_MISSING, WARNING, WARNING, "A policy asks for evidence for which a node has no valid collateral.")    \
    X(COLLATERAL_TCB_RECOVERY, WARNING, WARNING,                                                                       \
      "Intel's next evaluation downgrades machines that have opened secrets.")                                         \
    X(ISSUER_KEYS_EXPIRY, WARNING, WARNING, "The keys of a token issuer expire soon, have expired or are missing.")    \
    X(DEVICE_CA_EXPIRY, WARNING, WARNING,                                                                              \
      "A device CA expires soon, or has expired. List a new one in the root, or [do without device "                   \
      "CAs](earlier-releases.md#do-without-device-cas).")                                                              \
    X(CHANGE_CONFLICTING, WARNING, WARNING, "Two pending changes conflict.")                                           \
    X(CHANGE_NOT_APPLIED, WARNING, WARNING, "A change has all its signatures, but is not applied yet.")                \
    X(CHANGE_LOST, OK, OK, "A change was not applied, because the network has changed in another way.")                \
    X(CHANGE_OF_SECRET_WAITING, OK, OK,                                                                                \
      "A change that restores or destroys versions of a secret waits for the policy role.")                            \
    X(REPLACEMENT_UNFINISHED, WARNING, WARNING,                                                                        \
      "A node is the successor of another, but no change is about to remove that one. An urgent change has "           \
      "overtaken the replacement, or it has waited for two months.")                                                   \
    X(REPAIR_WAITING, WARNING, WARNING, "An operator has consented to a repair that is not finished.")                 \
    X(REPAIR_LIMIT_NEAR, WARNING, WARNING, "The repair records of secrets approach a limit.")                          \
    X(SECRET_CLOSED, OUTAGE, OUTAGE,                                                                                   \
      "Secrets that have not expired cannot be opened. There is one finding for each cause.")                          \
    X(SECRET_NO_SPARE, WARNING, WARNING,                                                                               \
      "Secrets tolerate no further node failure. Bring back the nodes that are down. If all serve, repair the "        \
      "secrets or put them again, as the finding says.")                                                               \
    X(SECRET_MEMBER_LOST, WARNING, WARNING,                                                                            \
      "Secrets have lost a member, but still have a spare one. Bring back the node, or run `enfilade repair`.")        \
    X(SECRET_OLDER_MEMBER_LOST, OK, WARNING,                                                                           \
      "Older, withdrawn or removed versions have lost a member. It is a note unless a repair can replace it.")         \
    X(SECRET_SHARE_UNVERIFIED, WARNING, WARNING,                                                                       \
      "Secrets have a rebuilt share that no walk has verified yet. Open each of them with a workload.")                \
    X(SECRET_CONFLICTING, DEGRADED, DEGRADED, "The nodes hold two different values as one version of a secret.")       \
    X(SECRET_NO_WORKLOAD, OK, OK, "A policy admits no workload to a secret.")                                          \
    X(SECRET_EXPIRY, WARNING, WARNING,                                                                                 \
      "A version of a secret expires soon. If very many do, one finding counts the rest, including expired ones.")     \
    X(SECRET_EXPIRED, WARNING, WARNING, "A version of a secret has expired.")                                          \
    X(SECRET_DATE_UNCHOSEN, OK, WARNING,                                                                               \
      "An earlier release gave an expiry date to secrets. It is a note for a resealed secret, whose owner may have "   \
      "chosen the date.")                                                                                              \
    X(SECRET_WITHDRAWN, OK, WARNING,                                                                                   \
      "A status has withdrawn a secret's current version. It is a note if the secret has no name, or if the root no"   \
      " longer lists its owner.")                                                                                      \
    X(SECRET_OLDER_HALTED, OK, OK, "A halted policy has only older, expired or removed versions.")                     \
    X(SECRET_OLDER_WITHDRAWN, OK, OK, "A status has withdrawn older versions.")                                        \
    X(SECRET_DELETION_NEAR, OK, OK,                                                                                    \
      "The nodes will delete a removed secret within a week. The finding says who has removed it.")                    \
    X(SECRET_VERSIONS_SET_ASIDE, WARNING, WARNING, "A node has set aside what a former member of a team signed.")      \
    X(SECRET_UNDER_OLD_POLICY, OK, OK, "Current values are still under their prefix's old policy.")                    \
    X(SECRET_OLDER_UNDER_OLD_POLICY, OK, WARNING,                                                                      \
      "Earlier or removed versions are still under an old policy. It is a warning if one person can read them.")       \
    X(SECRET_UNDER_OTHER_PREFIX, WARNING, WARNING,                                                                     \
      "A current value is under the policy of another prefix, whose workloads can open it.")                           \
    X(SECRET_OF_FORMER_OWNER, WARNING, WARNING,                                                                        \
      "A prefix has a new owner, but only the former one has a value for some names.")                                 \
    X(SECRET_EXPOSED, WARNING, WARNING,                                                                                \
      "The owner's key alone can move an envelope of an earlier release to a weaker template.")                        \
    X(LARGE_VALUE_UNAVAILABLE, OUTAGE, OUTAGE, "A large value has no copy on a reachable node.")                       \
    X(LARGE_VALUE_COPY_LOST, WARNING, WARNING, "A large value has lost a copy.")                                       \
    X(TOKEN_KEY_MISSING, DEGRADED, DEGRADED, "A node's HSM lacks a token key.")                                        \
    X(TOKEN_KEY_UNKNOWN, OK, OK, "A node has not listed its token keys. Start the node and its tokend.")               \
    X(TOKEN_KEY_SINGLE_NODE, OK, OK,                                                                                   \
      "A token key is in a single node's HSM, and works only while that node serves. If it must survive that node, "   \
      "import it at several.")                                                                                         \
    X(TOKEN_KEY_UNPROTECTED, WARNING, WARNING,                                                                         \
      "The owner's key alone can allow a token key to be used under any template.")                                    \
    X(ACCESS_SINGLE_PERSON, WARNING, WARNING,                                                                          \
      "One person can read or destroy another's secret in a way that no policy intends.")                              \
    X(ACCESS_FORMER_OPERATORS, WARNING, WARNING,                                                                       \
      "People who no longer operate any node could open a current version with the shares that their nodes had.")      \
    X(POLICY_WEAK, OK, WARNING,                                                                                        \
      "A prefix's policy is weaker than the one that setup would write for today's nodes. It is a warning if one "     \
      "person can read.")                                                                                              \
    X(POLICY_NO_SPARE, OK, OK, "A policy needs so many of today's nodes that new values have no spare one.")           \
    X(POLICY_UNSIGNED, OK, OK, "The owner of a new prefix has not signed its first policy.")                           \
    X(POLICY_OLD_UNUSED, OK, OK, "A prefix has no version left under its old policy.")                                 \
    X(POLICY_SHARED, OK, OK,                                                                                           \
      "Several prefixes share a policy. Earlier versions count until they are withdrawn, and a removed secret until"   \
      " it is deleted.")                                                                                               \
    X(POLICY_CLOSED, WARNING, WARNING,                                                                                 \
      "A node lets no workload pass a policy or a template, but the secrets still open in another way.")               \
    X(POLICY_END_DATE, WARNING, WARNING, "A policy reaches its end date soon, or has reached it.")                     \
    X(POLICY_COMMAND_LINE_UNCHECKED, WARNING, WARNING, "A policy's PCRs do not cover the kernel's command line.")      \
    X(POLICY_KEY_REMOVED, WARNING, WARNING,                                                                            \
      "A policy still trusts a key that was removed or replaced, for example for vouchers.")                           \
    X(BUILD_PHASES_UNMEASURED, WARNING, WARNING,                                                                       \
      "With a signed build, the running system may get the secrets of the initramfs.")                                 \
    X(APPROVERS_TOO_FEW, WARNING, OUTAGE,                                                                              \
      "Too few approvers are left for a workload's requests. It is an outage if the policy has secrets.")              \
    X(APPROVER_LEFT, WARNING, WARNING, "A policy has an approver whose key was removed or replaced.")                  \
    X(ADMINISTRATORS_NO_SPARE, WARNING, WARNING,                                                                       \
      "The root role needs all of its keys, so one lost key would end all changes that it must sign.")                 \
    X(MEMBER_REVOKED, WARNING, WARNING,                                                                                \
      "A member of a team is revoked, but not yet removed. [Remove the key](../leaving/member.md).")                   \
    X(PREFIX_SINGLE_OWNER, OK, OK, "Prefixes have only one owner.")                                                    \
    X(OWNER_LIMIT_NEAR, WARNING, WARNING,                                                                              \
      "An owner has used three quarters of the secret names that one key may ever use.")                               \
    X(WORKLOAD_REFUSED, WARNING, WARNING, "A workload that passed a policy before is [refused](#refused-workloads).")  \
    X(WORKLOAD_NEVER_GRANTED, WARNING, WARNING,                                                                        \
      "An enrolled workload has only ever been refused, either for every secret or under a policy that names it.")     \
    X(WORKLOAD_REFUSED_EVERYWHERE, WARNING, WARNING,                                                                   \
      "A workload is refused under every policy, because it is revoked or removed, its CA is no longer listed, or "    \
      "its release is too old. Stop it from asking, enrol it again, or upgrade it.")                                   \
    X(WORKLOAD_EVIDENCE_UNVERIFIED, WARNING, WARNING,                                                                  \
      "Somebody has sent a token with an untrusted key, or evidence that lacks collateral. Anybody can cause this. "   \
      "If it is your workload, publish the issuer's keys or import the collateral.")                                   \
    X(WORKLOAD_CERTIFICATE_REFUSED, WARNING, WARNING,                                                                  \
      "Somebody has shown a workload's certificate that has expired or is not valid yet. Anybody can cause this. If"   \
      " it is your workload, renew its certificate or correct the clocks.")                                            \
    X(WORKLOAD_CERTIFICATE_MISSING, WARNING, WARNING,                                                                  \
      "An enrolled workload has no certificate. Run `enfilade enroll` there, and then `enfilade device certify "       \
      "NAME`.")                                                                                                        \
    X(WORKLOAD_CERTIFICATE_EXPIRY, WARNING, WARNING, "A workload's certificate expires soon, or has expired.")         \
    X(WORKLOAD_WITHOUT_EVIDENCE, OK, WARNING,                                                                          \
      "A workload passes a policy without the evidence that others need. It is a warning if its TPM is enrolled.")     \
    X(WORKLOAD_PERSON_LEFT, WARNING, WARNING, "The laptop of somebody who has left can still ask for secrets.")        \
    X(WORKLOAD_OPENS_FORMER_VALUES, WARNING, WARNING, "Workloads still open the values of a prefix's former owner.")   \
    X(DATA_BACKUP_MISSING, WARNING, WARNING, "No node that answers has backed up the data to other storage.")          \
    X(DATA_BACKUP_OLD, WARNING, WARNING, "The newest backup of the data is older than a day.")                         \
    X(DATA_BACKUP_DAMAGED, WARNING, WARNING, "A backup of the data is damaged or incomplete.")                         \
    X(DATA_BACKUP_DATED_AHEAD, WARNING, WARNING, "A backup of the data is dated in the future, and does not count.")   \
    X(DATA_BACKUP_SINGLE_HOST, OK, OK, "Only one host saves the data.")                                                \
    X(KEY_BACKUP_MISSING, WARNING, WARNING, "A node's present keys have no recorded backup off the host.")             \
    X(KEY_BACKUP_WITHOUT_HSM, OK, OK,                                                                                  \
      "A backup of a node's keys holds none of the HSM's keys. [Save those with the vendor's "                         \
      "tool](../guides/hsms.md#back-up-and-restore).")

enum finding_name {
#define X(name, mildest, worst, meaning) FINDING_##name,
    FINDING_TABLE(X)
#undef X
};

#endif
