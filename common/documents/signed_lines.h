/* signed_lines: the comments that have a meaning in a signed text.
 *
 * They are comments because the schemas refuse unknown keys. proto/PROTOCOL.md gives the values of each, and
 * unit.document_types checks that this file, the table in signed_lines.c and that page list the same ones. */
#ifndef ENFILADE_DOCUMENTS_SIGNED_LINES_H
#define ENFILADE_DOCUMENTS_SIGNED_LINES_H

#include "common/base/bytes.h"

#define FOUNDING_LINE "# founding-root: yes"
#define AUDITOR_LINE "# auditor-key: "
#define OWNER_LINE "# owner-key: "
#define ENROLLED_KEYS_LINE "# admit-enrolled-keys"
#define TEAM_LINE "# team: "
#define SSHSIG_LINE "# accept-sshsig: level 9"
#define HARDWARE_LINE "# hardware-key: "
#define RESETS_LINE "# clock-resets: "
#define ROSTER_MLKEM_LINE "# mlkem: "
#define ROSTER_NEXT_KEYS_LINE "# next-keys: "
#define ROSTER_ATTESTATION_LINE "# key-attestation: "
#define ROSTER_FORMER_LINE "# former-node: "
#define ROSTER_SUCCESSOR_LINE "# successor: "
#define PARTS_LINE "# more-in-parts: "
#define STATUS_LEVEL_LINE "# network-level: "
#define REVOKED_LINE "# revoked-"
#define POLICY_END_MARK " # end date" /* follows the value of `expires` */
#define POLICY_PREFIX_LINE "# Policy "
#define SHARED_SALTS_LINE "# salts: shared"
#define IMPORTED_LINE "# key: imported"
#define SECRET_NAME_LINE "# secret-name: "
#define ENVELOPE_BOUND_LINE "# shares-bound: template"
#define WAS_CLASSICAL_LINE "# value: once-classical"
#define RECOVERY_NEED_LINE "# recovery-need: "
#define RECOVERY_SHARE_LINE "# recovery-share: "
#define ENVELOPE_ORIGIN_LINE "# value-of: "
#define BRIDGE_KEY_LINE "# bridge-key: "
#define SIGNED_BY_LINE "# signed-by: "
#define CHAIN_SPREAD_LINE "# spread: "

/* Returns the number (from 1) of the first line that has such a comment in a document of this type, such as "root/v1",
 * or 0 if there is none. */
size_t signed_lines_find(struct bytes text, struct bytes type);

#endif
