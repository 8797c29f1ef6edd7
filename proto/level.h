/* level: numbers for what releases can read, so that formats can grow.
 *
 * Each release reads everything up to its LEVEL_NEWEST. A connection has the highest level that
 * both ends read, and carries no field of a higher one. What is stored and handed on cannot be
 * tailored to its reader: it follows the network's level, which the operator raises in the status.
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
 *       a policy's `vouched` and `allow: [unmarked-ak]`, Attest.vouchers;
 *       an envelope's line `# shares-bound`, TokenRelease.is_bound and .templates,
 *       TokenPublic.unprotected, Exposures
 *
 * A level is frozen with its release. proto/README.md says how to add to the next. */
#ifndef ENFILADE_PROTO_LEVEL_H
#define ENFILADE_PROTO_LEVEL_H

#define LEVEL_FIRST 1u /* of whoever does not say */
#define LEVEL_SECOND 2u
#define LEVEL_NEWEST 3u

#define LEVEL_ENTRY_RELEASE 2u /* the network's, from which on a START entry names its release */
#define LEVEL_EVIDENCE 2u      /* the network's, from which on policies may ask for any evidence */
#define LEVEL_SHARES 2u        /* the network's, from which on there are profile 4 and `shares` */
#define LEVEL_APPROVALS 2u     /* the network's, from which on policies may ask people */
#define LEVEL_TEMPLATES 2u     /* the network's, from which on there are templates and judged lineups */
#define LEVEL_KEYS 2u          /* the network's, from which on envelopes may have `key` and `pin` */
#define LEVEL_PARTS 2u         /* the network's, from which on inventory and status may have parts */
#define LEVEL_BOUND 3u         /* the network's, from which on shares are bound to their template */
#define LEVEL_STAGE_QUOTAS 3u  /* the network's, from which on no quota is also counted for release 0.2 */
#define LEVEL_COLLATERAL 2u    /* a connection's, from which on collateral may be asked for */
#define LEVEL_DEVICES 3u       /* the network's, from which on policies may ask for vouchers and every `chip` counts */

#endif
