/* command_table: every command of `enfilade`, in the order of the help.
 *
 * A row has the command's path, its topic, whether the short help shows it, and its summary. WORKLOAD rows run in
 * `enfilade`, and ADMIN rows in `enfilade-admin`. Their first column names the `struct command` (command.h) that has
 * the options, operands and example. A GROUP only holds other commands. The short help shows at most 22 commands.
 *
 * A file that includes this one defines the three macros first, so there is no include guard. */
/* clang-format off */
WORKLOAD(command_run, "run", TOPIC_WORKLOADS, SHOWN, "Run a program with secrets in files or variables")
WORKLOAD(command_open, "open", TOPIC_WORKLOADS, HIDDEN, "Open a secret and write it to stdout, like `secret get`")
WORKLOAD(command_list, "list", TOPIC_WORKLOADS, HIDDEN,
    "Show which secrets this workload can open, and what the others lack")
WORKLOAD(command_sign, "sign", TOPIC_WORKLOADS, SHOWN, "Sign with a key that stays in an HSM")
WORKLOAD(command_decrypt, "decrypt", TOPIC_WORKLOADS, HIDDEN, "Decrypt with a key that stays in an HSM")
WORKLOAD(command_enroll, "enroll", TOPIC_WORKLOADS, SHOWN, "Enrol this machine as a workload")
WORKLOAD(command_agent, "agent", TOPIC_WORKLOADS, HIDDEN,
    "Serve secrets to systemd units, encrypted disks and local programs")
WORKLOAD(command_agent_get, "agent get", TOPIC_WORKLOADS, HIDDEN, "Ask the agent for a secret and write it to stdout")
WORKLOAD(command_agent_files, "agent files", TOPIC_WORKLOADS, HIDDEN,
    "List the files that an initramfs needs to open a secret")

GROUP("secret", TOPIC_SECRETS, "Keep secrets by name")
ADMIN(command_secret_put, "secret put", TOPIC_SECRETS, SHOWN, "Store a new secret, or the next version of one")
ADMIN(command_secret_import, "secret import", TOPIC_SECRETS, HIDDEN, "Store each entry of a dotenv, JSON or YAML file")
WORKLOAD(command_secret_get, "secret get", TOPIC_SECRETS, SHOWN, "Open a secret on a workload and write it to stdout")
ADMIN(command_secret_list, "secret list", TOPIC_SECRETS, HIDDEN, "List the secrets and their current versions")
ADMIN(command_secret_show, "secret show", TOPIC_SECRETS, HIDDEN, "Show the versions of a secret, and who can open it")
ADMIN(command_secret_history, "secret history", TOPIC_SECRETS, HIDDEN, "List the versions of a secret, newest first")
ADMIN(command_secret_rm, "secret rm", TOPIC_SECRETS, HIDDEN, "Remove all versions of a secret")
ADMIN(command_secret_withdraw, "secret withdraw", TOPIC_SECRETS, HIDDEN, "Withdraw the older versions of a secret")
ADMIN(command_secret_restore, "secret restore", TOPIC_SECRETS, HIDDEN, "Undo the last removal or withdrawal")
ADMIN(command_secret_rollback, "secret rollback", TOPIC_SECRETS, HIDDEN, "Make an earlier version current")
ADMIN(command_secret_destroy, "secret destroy", TOPIC_SECRETS, HIDDEN,
    "Delete removed versions now, together with the policy role")
ADMIN(command_reseal, "reseal", TOPIC_SECRETS, HIDDEN, "Open secrets and seal them again for the current nodes")

GROUP("policy", TOPIC_POLICIES, "Write and check policies")
ADMIN(command_policy_new, "policy new", TOPIC_POLICIES, HIDDEN, "Write a first policy")
ADMIN(command_policy_lint, "policy lint", TOPIC_POLICIES, HIDDEN, "Explain what a policy allows before you sign it")
ADMIN(command_policy_reference, "policy reference", TOPIC_POLICIES, HIDDEN,
    "Turn a machine's evidence into a rule for a policy")
ADMIN(command_policy_test, "policy test", TOPIC_POLICIES, HIDDEN,
    "Evaluate example workloads with the nodes' own code")
ADMIN(command_policy_diff, "policy diff", TOPIC_POLICIES, HIDDEN,
    "Check whether a new version of a policy is weaker than the old one")
ADMIN(command_policy_object, "policy object", TOPIC_POLICIES, HIDDEN,
    "Stop all repairs of your secrets under a policy")

GROUP("network", TOPIC_JOINING, "Create, check and restore a network")
ADMIN(command_network_found, "network found", TOPIC_JOINING, SHOWN,
    "Start a new network, with this host as its configuration server")
ADMIN(command_node_join, "node join", TOPIC_JOINING, SHOWN, "Create a node on this host, and ask to join a network")
ADMIN(command_connect, "connect", TOPIC_JOINING, SHOWN,
    "Set up this machine so that a person's commands reach a network")
ADMIN(command_invite, "invite", TOPIC_JOINING, SHOWN,
    "Print the invitation with which people, nodes and workloads join")
ADMIN(command_device_certify, "device certify", TOPIC_JOINING, HIDDEN,
    "Issue the certificate for a workload that waits in `enroll`")

ADMIN(command_add, "add", TOPIC_CHANGES, SHOWN, "Add or replace people, nodes and workloads")
ADMIN(command_remove, "remove", TOPIC_CHANGES, SHOWN, "Remove people, nodes, workloads, teams or policies")
ADMIN(command_plan, "plan", TOPIC_CHANGES, HIDDEN,
    "Compare a network file with the network, and propose the difference as a change")
GROUP("change", TOPIC_CHANGES, "Review and sign the changes that `plan` has proposed")
ADMIN(command_change_list, "change list", TOPIC_CHANGES, HIDDEN,
    "List the pending changes, and who has yet to sign them")
ADMIN(command_change_show, "change show", TOPIC_CHANGES, HIDDEN, "Say in words what a change does")
ADMIN(command_change_sign, "change sign", TOPIC_CHANGES, SHOWN, "Show a change and sign it")
ADMIN(command_change_send, "change send", TOPIC_CHANGES, HIDDEN, "Send a change and its signatures to the nodes")
ADMIN(command_change_cancel, "change cancel", TOPIC_CHANGES, HIDDEN, "Cancel a change that has not been applied")
ADMIN(command_change_apply, "change apply", TOPIC_CHANGES, HIDDEN, "Publish a change that has all its signatures")
ADMIN(command_signer, "signer", TOPIC_CHANGES, HIDDEN, "Run the service that renews the status and applies changes")

ADMIN(command_network_status, "network status", TOPIC_OPERATING, SHOWN,
    "Show whether the nodes serve and the secrets can be opened")
ADMIN(command_revoke, "revoke", TOPIC_OPERATING, SHOWN, "Revoke a workload, a node, an approver or a build at once")
ADMIN(command_halt, "halt", TOPIC_OPERATING, SHOWN, "Stop all opens in the network, under a policy or at a node")
ADMIN(command_repair, "repair", TOPIC_OPERATING, SHOWN,
    "Give the shares of lost, leaving or rotated nodes to their successors")
ADMIN(command_node_backup, "node backup", TOPIC_OPERATING, SHOWN, "Save this host's node and the network's data")

ADMIN(command_approve, "approve", TOPIC_APPROVING, SHOWN, "List the requests that wait for your approval")
ADMIN(command_approve_yes, "approve yes", TOPIC_APPROVING, HIDDEN, "Approve a request")
ADMIN(command_approve_no, "approve no", TOPIC_APPROVING, HIDDEN, "Refuse a request")
ADMIN(command_approve_show, "approve show", TOPIC_APPROVING, HIDDEN,
    "Print the exact text that an approval would sign")
ADMIN(command_approve_standing, "approve standing", TOPIC_APPROVING, HIDDEN, "Approve a number of future requests")
ADMIN(command_approve_withdraw, "approve withdraw", TOPIC_APPROVING, HIDDEN, "Withdraw a standing approval")
ADMIN(command_approve_key, "approve key", TOPIC_APPROVING, HIDDEN, "Print your public key for a policy's `approvers`")

GROUP("audit", TOPIC_AUDITING, "Read and verify the nodes' logs")
ADMIN(command_audit_report, "audit report", TOPIC_AUDITING, SHOWN, "Report who opened what, as text or as a web page")
ADMIN(command_audit_verify, "audit verify", TOPIC_AUDITING, HIDDEN, "Verify the nodes' logs and their copies")
ADMIN(command_audit_explain, "audit explain", TOPIC_AUDITING, SHOWN, "Say why a request was denied")
ADMIN(command_audit_lookup, "audit lookup", TOPIC_AUDITING, HIDDEN,
    "Find the log entries of a signature or a decryption")
ADMIN(command_audit_status, "audit status", TOPIC_AUDITING, RARE, "Show the state of each log and of its mirrors")
ADMIN(command_audit_show, "audit show", TOPIC_AUDITING, RARE, "Print entries of a log")
ADMIN(command_audit_tail, "audit tail", TOPIC_AUDITING, RARE, "Print new entries of a log as they arrive")
ADMIN(command_audit_receipt, "audit receipt", TOPIC_AUDITING, RARE, "Verify a receipt")
ADMIN(command_audit_policy, "audit policy", TOPIC_AUDITING, RARE,
    "Print the policy with which other programs verify receipts")
ADMIN(command_audit_evidence, "audit evidence", TOPIC_AUDITING, RARE, "Verify evidence that a node has misbehaved")
ADMIN(command_audit_export, "audit export", TOPIC_AUDITING, RARE, "Export the logs for other programs")

GROUP("dev", TOPIC_TRYING, "Run a network for development on this machine")
ADMIN(command_dev_start, "dev start", TOPIC_TRYING, SHOWN, "Start a network for development on this machine")
ADMIN(command_dev_stop, "dev stop", TOPIC_TRYING, HIDDEN, "Stop a network for development")

GROUP("node", TOPIC_NODES, "Create and maintain the node of this host")
ADMIN(command_node_start, "node start", TOPIC_NODES, HIDDEN, "Start or reload the node of this host")
ADMIN(command_node_stop, "node stop", TOPIC_NODES, HIDDEN, "Stop the node and the other services of this host")
ADMIN(command_node_reset, "node reset", TOPIC_NODES, HIDDEN, "Delete the node of this host, so that it can start over")
ADMIN(command_node_wait, "node wait", TOPIC_NODES, HIDDEN, "Wait until the node is admitted, and start it")
ADMIN(command_node_rotate, "node rotate", TOPIC_NODES, HIDDEN, "Replace the PIN or a key, keeping the node's name")
ADMIN(command_node_rotate_pin, "node rotate pin", TOPIC_NODES, HIDDEN, "Replace the token's PIN while the node runs")
ADMIN(command_node_rotate_mirror, "node rotate mirror", TOPIC_NODES, HIDDEN,
    "Replace the key with which the node cosigns logs")
ADMIN(command_node_rotate_identity, "node rotate identity", TOPIC_NODES, HIDDEN, "Replace the node's TLS identity key")
ADMIN(command_node_rotate_keys, "node rotate keys", TOPIC_NODES, HIDDEN, "Generate new kem, seal and peer keys")
ADMIN(command_node_retire_keys, "node retire-keys", TOPIC_NODES, HIDDEN,
    "Post the entry that has only the new kem, seal and peer keys")
ADMIN(command_node_destroy_keys, "node destroy-keys", TOPIC_NODES, HIDDEN,
    "Permanently destroy the retired kem, seal and peer keys")
ADMIN(command_node_post_quantum, "node post-quantum", TOPIC_NODES, HIDDEN, "Generate the node's ML-KEM key")
ADMIN(command_node_key, "node key", TOPIC_NODES, HIDDEN,
    "Generate or import a key in this node's HSM, with which workloads sign or decrypt")
ADMIN(command_node_consent, "node consent", TOPIC_NODES, HIDDEN,
    "Allow this node's token to pass shares to a successor")
ADMIN(command_node_tpm_check, "node tpm-check", TOPIC_NODES, HIDDEN,
    "Show, enforce or reset tokend's own check of the workloads' TPMs")
ADMIN(command_node_move, "node move", TOPIC_NODES, HIDDEN,
    "Stop the node permanently on this host, and save it with its store")
ADMIN(command_node_attest, "node attest", TOPIC_NODES, HIDDEN,
    "Add the HSM's statements about the node's keys to its entry")
GROUP("attestation", TOPIC_NODES, "Check that keys were generated in an HSM and cannot leave it")
ADMIN(command_attestation_verify, "attestation verify", TOPIC_NODES, HIDDEN,
    "Verify an HSM's statements, and print the keys that they are about")
ADMIN(command_attestation_list, "attestation list", TOPIC_NODES, HIDDEN,
    "Verify the key attestation of each HSM node in the roster")

ADMIN(command_node_restore, "node restore", TOPIC_RECOVERY, SHOWN,
    "Restore a backup or a moved node on an empty host")
ADMIN(command_node_import, "node import", TOPIC_RECOVERY, HIDDEN,
    "Give the running node the secrets and other data from backups")
ADMIN(command_network_restore, "network restore", TOPIC_RECOVERY, HIDDEN,
    "Bring a network back after the loss of all or most of its hosts")
GROUP("recover", TOPIC_RECOVERY, "Open secrets with recovery keys, without any node")
ADMIN(command_recover_key, "recover key", TOPIC_RECOVERY, HIDDEN,
    "Create or test a recovery key, and print its line for a policy")
ADMIN(command_recover_export, "recover export", TOPIC_RECOVERY, HIDDEN,
    "Copy the current version of every secret, encrypted as it is")
ADMIN(command_recover_request, "recover request", TOPIC_RECOVERY, HIDDEN,
    "Ask the holders of recovery keys for secrets")
ADMIN(command_recover_show, "recover show", TOPIC_RECOVERY, HIDDEN, "Describe a request")
ADMIN(command_recover_contribute, "recover contribute", TOPIC_RECOVERY, HIDDEN,
    "Give your shares to the person who made a request")
ADMIN(command_recover_open, "recover open", TOPIC_RECOVERY, HIDDEN, "Recover the secrets of a request")

GROUP("evidence", TOPIC_EVIDENCE, "Inspect attestation evidence")
ADMIN(command_evidence_show, "evidence show", TOPIC_EVIDENCE, HIDDEN,
    "Print the claims of evidence, without verifying it")
ADMIN(command_evidence_verify, "evidence verify", TOPIC_EVIDENCE, HIDDEN, "Verify evidence as a node would")
WORKLOAD(command_device_check, "device check", TOPIC_EVIDENCE, HIDDEN, "Test this machine's TPM or TEE, without a node")
WORKLOAD(command_device_evidence, "device evidence", TOPIC_EVIDENCE, HIDDEN, "Write this machine's evidence to files")
ADMIN(command_device_describe, "device describe", TOPIC_EVIDENCE, HIDDEN,
    "Print this machine's keys as a row of a table of workloads")
ADMIN(command_device_vouch, "device vouch", TOPIC_EVIDENCE, HIDDEN,
    "Sign workloads' keys, for policies that do not trust enrolment alone")
GROUP("build", TOPIC_EVIDENCE, "Admit new builds without a new policy")
ADMIN(command_build_sign, "build sign", TOPIC_EVIDENCE, HIDDEN, "Sign the measurements of a build, and publish them")
ADMIN(command_build_check, "build check", TOPIC_EVIDENCE, HIDDEN, "Check that an image is admitted, before it boots")
ADMIN(command_build_list, "build list", TOPIC_EVIDENCE, HIDDEN, "List the signed builds that a node holds")
GROUP("collateral", TOPIC_EVIDENCE, "Manage the vendors' data that nodes need to verify evidence")
ADMIN(command_collateral_import, "collateral import", TOPIC_EVIDENCE, HIDDEN,
    "Load a file from `enfilade-collateral` into running nodes")
ADMIN(command_collateral_list, "collateral list", TOPIC_EVIDENCE, HIDDEN, "List the collateral that nodes hold")
ADMIN(command_collateral_missing, "collateral missing", TOPIC_EVIDENCE, HIDDEN,
    "List the collateral that nodes have asked for and lack")
GROUP("issuer", TOPIC_EVIDENCE, "Manage the keys of issuers of tokens")
ADMIN(command_issuer_publish, "issuer publish", TOPIC_EVIDENCE, HIDDEN,
    "Sign the keys of an issuer of tokens, and send them to the nodes")

ADMIN(command_network_init, "network init", TOPIC_FILES, HIDDEN,
    "Create a test network, with all its keys, in a directory")
ADMIN(command_network_publish, "network publish", TOPIC_FILES, HIDDEN,
    "Send signed documents to the nodes, or to a test network")
GROUP("document", TOPIC_FILES, "Sign and inspect documents in files")
ADMIN(command_document_show, "document show", TOPIC_FILES, HIDDEN,
    "Print a document and its signers, without verifying it")
ADMIN(command_document_sign, "document sign", TOPIC_FILES, HIDDEN, "Sign a draft, or add a signature to a document")
ADMIN(command_document_key, "document key", TOPIC_FILES, HIDDEN, "Generate a signing key")
ADMIN(command_document_vkey, "document vkey", TOPIC_FILES, HIDDEN, "Print the public form of a signing key")
ADMIN(command_document_verify, "document verify", TOPIC_FILES, HIDDEN, "Verify documents against a root")
ADMIN(command_document_status, "document status", TOPIC_FILES, HIDDEN,
    "Sign the next status, which lists the active documents, revocations and halts")
ADMIN(command_document_renew, "document renew", TOPIC_FILES, HIDDEN,
    "Sign a document again with the next version and new dates")
ADMIN(command_document_record, "document record", TOPIC_FILES, HIDDEN,
    "Remove or restore a secret that is kept in files")
ADMIN(command_renew, "renew", TOPIC_FILES, HIDDEN, "Renew the documents that are due, with the local keys")
ADMIN(command_seal, "seal", TOPIC_FILES, HIDDEN, "Seal a secret into an envelope file")
GROUP("device", TOPIC_FILES, "Enrol, list and describe workloads")
GROUP("device enroll", TOPIC_FILES, "Enrol workloads without their asking to join")
ADMIN(command_device_enroll_local, "device enroll local", TOPIC_FILES, HIDDEN, "Enrol this machine in one step")
ADMIN(command_device_enroll_many, "device enroll many", TOPIC_FILES, HIDDEN,
    "Add workloads whose keys are known to the inventory")
ADMIN(command_device_renew, "device renew", TOPIC_FILES, HIDDEN, "Renew a workload's certificate")
ADMIN(command_device_list, "device list", TOPIC_FILES, HIDDEN, "List the enrolled workloads")
ADMIN(command_device_compact, "device compact", TOPIC_FILES, HIDDEN,
    "Remove revoked workloads whose certificates have expired")
GROUP("chain", TOPIC_FILES, "Work with the lists of nodes that a workload visits")
ADMIN(command_chain_show, "chain show", TOPIC_FILES, HIDDEN, "Print a chain")
ADMIN(command_chain_check, "chain check", TOPIC_FILES, HIDDEN, "Check a chain against a policy")
ADMIN(command_chain_generate, "chain generate", TOPIC_FILES, HIDDEN, "Generate a chain from a policy and needs")
/* clang-format on */
