/* level: numbers the versions of the protocol and of the stored formats.
 *
 * Each release reads everything up to its newest level. A connection uses the highest level that both ends support,
 * and carries no field of a higher level. Data that is stored and passed on cannot be adapted to each reader, so it
 * follows the network's level, which the operator raises in the status document.
 *
 *   1   release 0.1
 *   2   release 0.2: NeedDocuments.refused, GossipSession.release, Entry.release;
 *       Pieces, Collateral*; every key of `evidence` in a policy but tpm2's `pcrs`;
 *       profile 4, a policy's `shares`, TokenPublic.tag_profile;
 *       a policy's `approvers`, their messages, Entry.approvers;
 *       a policy's `templates`, `classes`, `distinct`, `apart`, `order`, `zones`, `device_ca`, `device_name`;
 *       an envelope's `templates`; a chain's `template`, `class`, `lineup`;
 *       the parts of an inventory and of a status;
 *       an envelope's `key` and `pin`, a chain's `sign` and `decrypt`, Answer.result, TokenRelease.pin
 *   3   release 0.3: History*, KeyInput, SaltsGet.with_inputs, Salt.input (control socket only);
 *       a policy's `vouched`, `allow: [unmarked-ak]` and `format: nitrotpm`, Attest.vouchers;
 *       an envelope's line `# shares-bound`, TokenRelease.is_bound and .templates,
 *       TokenPublic.unprotected, Exposures; Segment.is_spare; TokenRepair, TokenRepaired;
 *       frames 0x60 to 0x78; a root's lines `# auditor-key`, `# owner-key` and `# founding-root`;
 *       a policy's `audit: majority`, `hsm_keys` and `hsm_roots`; a roster's lines `# key-attestation`;
 *       an envelope's line `# secret-name`;
 *       a policy's `post_quantum`, a member's `mlkem`, a roster's lines `# mlkem`, TokenRelease.mlkem;
 *       a roster's lines `# next-keys`, TokenRelease.seal, .kem and .own_peers, TokenPublic.next_keys, MarginsGet.seal;
 *       an envelope's `key.type`, a chain's `scheme` and `message`, Answer.signature;
 *       Nonce, Working, Begin.nonce, .attest and .opened_with, Attest.bindings, a policy's `quotes`;
 *       the evidence format `jwt`, and SPIFFE ids in `device_name`;
 *       a policy's `builds` and `pcr11_keys`, Attest.pcr_signatures, Entry.builds, collateral of the format `build`,
 *       a status's lines `# revoked-build` and `# revoked-pcr11`
 *   4   release 0.4: the document `record`, a policy's `recovery_window_s`, Reserve.fence;
 *       an envelope's lines `# value-of` and `# bridge-key`;
 *       SecretsGet.all_versions, SecretVersion.origin and .delete_ms, Secrets.records;
 *       SecretsGet.prefix, .in_chunks and .known, Secrets.chunks and .unchanged;
 *       StatusGet.without_secrets, Reserve.more_ids;
 *       FeedGet.reservations_after, Feed.records and .reservations; PayloadsGet, Payloads;
 *       a roster's lines `# successor`, the repair action CONSENTS, RepairAnswer.consents, TokenRepaired.consents;
 *       a change's `may-close`, `restore-since`, `lift-withdrawal` and `lift-device`;
 *       EntryDetails, SaltsGet.with_details and .secret_id, Salt.details;
 *       versions and log indexes that a restore has raised; a status's device ids that begin with `revoked.`;
 *       the line `alg` of issuer keys;
 *       a chain's `other_envelopes`, Answer.other_shares, Deny.secret, TokenRelease.others, the want `secret`
 *   5   release 0.5: PeerStateGet, PeerState, AuditPeer.no_cosign, Health.no_cosign, .closures and .refusals;
 *       a status's line `# clock-resets`, a change's `reset-clock`, entries of the type CLOCK, a PRUNE entry's count;
 *       a root's lines `# admit-enrolled-keys` and `# team`, the document `removal`, the line `# signed-by`;
 *       EntryDetails.signer, SecretsGet.set_aside, Health.set_aside, HealthGet.users_of, Health.users;
 *       PayloadPut.owner, HealthGet.only_issuers, Health.issuers, SaltsGet.with_details = 2;
 *       a change that signs the baseline again, and one whose base leaves out policies;
 *       a policy's `cpu`, `tcb_grace_days`, `checks` and `own_secrets`; Intel's early collateral;
 *       SecretsGet.layouts and .policy, ItemsGet.without_finished, SubtreesGet, Subtrees, the fields of ViewGet;
 *       StatusGet.without_secrets = 2, TokenPublicGet.only_workers, TokenPublic.workers;
 *       a status's device ids that begin with `revoked.removed.`, a change's `remove-policy` and `same-policy`;
 *       a change's `inventory-parts`, `old-rows`, `new-rows` and `drop-devices`; ids that begin with `dropped.`
 *   6   release 0.6: a status's device ids that begin with `revoked.key.`, also in a change's `lift-device`;
 *       ViewGet.signer_state, View.signers; EntryDetails.address, .evidence, .type and .stage;
 *       TokenPublic.counts_fault; SaltsGet.with_details = 3, TokenPublicGet.only_workers = 2;
 *       a root's line `# clock-resets`, a change's `reset-clock` with a root, a FRONTIER entry's count
 *   7   release 0.7, for connections only: Request.caller
 *   8   release 0.8, for connections only: SegmentGet.names and .former, Names, Segment.named_size;
 *       SaltsGet.author, Salts.author, Salt.holders; Health.copies
 *   9   release 0.9, only in networks with people's hardware keys: signatures in the SSHSIG form;
 *       a root's line `# accept-sshsig`, a change's `raise-level`
 *  10   release 0.10, for connections only: Request.ending and .ended_ms, Board.ended;
 *       RequestEnding, Salt.ending, SaltsGet.with_inputs = 2;
 *       TokenPublic.signing_keys, Health.signing_keys and .lists_signing_keys;
 *       TokenQuote, TokenRelease.quote, TokenPublicGet.only_workers = 3, the fields from tpm_check on in TokenPublic
 * and Health
 *
 * A level never changes after its release. proto/README.md explains how to extend the next one. */
#ifndef ENFILADE_PROTO_LEVEL_H
#define ENFILADE_PROTO_LEVEL_H

#include "common/base/err.h"

#define LEVEL_FIRST 1u /* assumed for a peer that does not negotiate */
#define LEVEL_SECOND 2u
#define LEVEL_NEWEST 6u /* of a network, until a change raises it to LEVEL_SSHSIG */
#define LEVEL_NEWEST_CONNECTION 10u
#define LEVEL_OLDEST_PEER 10u    /* of a node, a signer or a person's command */
#define LEVEL_OLDEST_WORKLOAD 9u /* an older one could take an older value for the current one */

/* The first level that has each feature. It is the network's level, unless the comment says "of a connection". */
#define LEVEL_ENTRY_RELEASE 2u /* a START entry names its release */
#define LEVEL_EVIDENCE 2u      /* policies may ask for any evidence format */
#define LEVEL_SHARES 2u        /* profile 4 and a policy's `shares` */
#define LEVEL_APPROVALS 2u     /* policies may ask for approvals */
#define LEVEL_TEMPLATES 2u     /* templates, and rules for a chain's `lineup` */
#define LEVEL_KEYS 2u          /* envelopes may have `key` and `pin` */
#define LEVEL_PARTS 2u         /* the inventory and the status may have parts */
#define LEVEL_KEY_TYPES 3u     /* an envelope's key may be of another type than P-256 */
#define LEVEL_BOUND 3u         /* shares are bound to their template */
#define LEVEL_STAGE_QUOTAS 3u  /* nodes stop updating the quota counters that release 0.2 reads */
#define LEVEL_COLLATERAL 2u    /* of a connection: a node may request collateral */
#define LEVEL_ISSUER_ALG 4u    /* issuer keys may name their algorithm */
#define LEVEL_TOKENS 3u        /* policies may ask for signed tokens and SPIFFE ids */
#define LEVEL_DEVICES 3u       /* policies may ask for vouchers, and every `chip` is compared */
#define LEVEL_MAJORITY 3u      /* policies may have `audit: majority` */
#define LEVEL_NITROTPM 3u      /* policies may ask for the format `nitrotpm` */
#define LEVEL_HSM_KEYS 3u      /* policies may ask for members with a key attestation */
#define LEVEL_ONLINE 3u        /* people log in at nodes, and nodes replicate all documents */
#define LEVEL_ONE_FLIGHT 3u    /* of a connection: a Begin may bring its Attest, and members may share a quote */
#define LEVEL_POST_QUANTUM 3u  /* envelopes may be hybrid, and policies may require that */
#define LEVEL_BUILDS 3u        /* policies may leave measurements to signers */
#define LEVEL_ROTATION 3u      /* a node may have a next set of keys */
#define LEVEL_STALE_LINKS 3u   /* a link whose quorum a newer roster has raised is denied as stale */
#define LEVEL_QUOTES 3u        /* policies may allow one quote for the whole walk */

#define LEVEL_OWNER_RECORDS 4u /* owners remove, restore and roll back their secrets with signed records */
#define LEVEL_RESTORE 4u       /* a network can be restored from backups after the loss of a majority */
#define LEVEL_REVOKED_ROWS 4u  /* revocations by hash may be stored like those of devices */
#define LEVEL_PAYLOAD_LISTS 4u /* of a connection: a node lists the large values that it holds */
#define LEVEL_CHEAP_LISTS 4u   /* of a connection: a node lists secrets by prefix, and only what has changed */
#define LEVEL_RESERVE_MANY 4u  /* of a connection: one request reserves a number for several secrets */
#define LEVEL_SUCCESSORS 4u    /* the roster names the successor of a replaced node */
#define LEVEL_CLOSES 4u        /* a change lists the secrets that it may close */
#define LEVEL_BATCH 4u         /* a chain may list several envelopes */
#define LEVEL_LIFT_DEVICE 4u   /* a change may lift the revocation of one workload */

#define LEVEL_LAYOUTS 5u /* of a connection: a node lists one envelope of each layout */
#define LEVEL_WORKERS 5u /* of tokend: it tells its node how many workers it has */
#define LEVEL_VERDICT 5u /* of a connection: a node says why it would not cosign, and whom it refuses */

#define LEVEL_CLOCK_RESET 5u    /* the root role may lower the floor of the nodes' time */
#define LEVEL_ROOT_RESETS 6u    /* the root and FRONTIER entries count the resets of the clock */
#define LEVEL_FLOOR 5u          /* from here on, the status key cannot turn off logins or the rules of majorities */
#define LEVEL_FIXED_MAJORITY 5u /* revoking a node does not change who votes */
#define LEVEL_TEAMS 5u          /* a prefix may have several keys */
#define LEVEL_ENROLLED_KEYS 5u  /* the root may admit enrolled keys without a device CA */
#define LEVEL_KEPT_BASELINE 5u  /* a change that removes a signer of the baseline has it signed again */
#define LEVEL_OWN_SECRETS 5u    /* policies may tie a secret's name to the caller */
#define LEVEL_SHORT_BASE 5u     /* a change may leave out the policies that it does not replace */
#define LEVEL_MANY_POLICIES 5u  /* more than 256 policies, and removed ones leave the status */
#define LEVEL_SKIP_OLD 5u       /* readers can skip finished changes and old log entries */
#define LEVEL_CHANGE_ROWS 5u    /* a change carries rows of the inventory instead of its parts */
#define LEVEL_DROPPED_KEYS 5u   /* the inventory may keep only the key and the name of a revoked workload */
#define LEVEL_TCB 5u            /* policies may have the rules that follow the vendors' firmware updates */

#define LEVEL_REVOKED_MEMBERS 6u /* the status may revoke a team's member */
#define LEVEL_SIGNERS 6u /* of a connection: a signer service says what it is, and a node lists those that it sees */

#define LEVEL_CALLERS 6u          /* a grant's details have the caller's address and its evidence */
#define LEVEL_DOCUMENT_DETAILS 6u /* the entry of every document has details */
#define LEVEL_AUDIT_WATCH 6u      /* an auditor may watch the requests that wait for approval */
#define LEVEL_AUDIT_PROOF 6u      /* the logs can prove that a list of walks is complete */
#define LEVEL_COUNTS 6u           /* of tokend: it says whether it counts its releases */

#define LEVEL_REQUEST_CALLER 7u /* of a connection: a request for approval has its evidence */
#define LEVEL_NAMES 8u /* of a connection: nodes copy the names of entries, and the logs of nodes that have left */

#define LEVEL_SSHSIG 9u /* people may sign in the SSHSIG form (common/crypto/signature.h) */

#define LEVEL_ENDINGS 10u      /* of a connection: a node says how each request for approval has ended */
#define LEVEL_SIGNING_KEYS 10u /* of a connection: a node lists the signing keys in its HSM */
#define LEVEL_TPM_CHECK 10u    /* of a connection: a node reports the TPM check of its tokend */

/* Refuses a feature below its level. Returns 0 if the network's level `present` is at least `needed`, and otherwise
 * `code`, with a text that names both levels and says how to raise the level. `feature` is a printf format for the
 * subject of that sentence, in the singular, such as "a key of type %s". */
MUST_CHECK int level_require(unsigned present, unsigned needed, struct err *err, int code, const char *feature, ...)
    __attribute__((format(printf, 5, 6)));

#endif
