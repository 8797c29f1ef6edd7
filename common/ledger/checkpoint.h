/* checkpoint: C2SP tlog-checkpoint: a signed note of three lines: origin, size, base64 root. No extension lines.
 *
 * origin = "<network>/<node>/log", which is also the name of the signing key. */
#ifndef ENFILADE_LEDGER_CHECKPOINT_H
#define ENFILADE_LEDGER_CHECKPOINT_H

#include "common/crypto/merkle.h"
#include "common/crypto/note.h"

#define CHECKPOINT_MAX 8192             /* between nodes and workloads: with up to 16 cosignatures */
#define CHECKPOINT_ANY_MAX (384 * 1024) /* anybody's: NOTE_SIGNATURES_MAX lines of ML-DSA-44 fit */

/* The one place that takes "<network>/<node>/log" apart; both are names (base/yaml.h: name_ok). False: it is not that.
 * The views are into origin. */
bool checkpoint_origin_split(struct bytes origin, struct bytes *ret_network, struct bytes *ret_node);
bool checkpoint_origin_is(struct bytes origin, struct bytes network, struct bytes node);

struct checkpoint {
    char origin[NOTE_NAME_MAX + 1];
    uint64_t size;
    uint8_t root[HASH_LEN];
};
void checkpoint_text(const struct checkpoint *c, struct buf *ret_text);
/* ERR_FORMAT. */
MUST_CHECK int checkpoint_parse(struct bytes text, struct checkpoint *ret, struct err *err);
/* note signed by log_key, origin == log_key->name. ERR_FORMAT, ERR_SIGNATURE. */
MUST_CHECK int checkpoint_open(struct bytes note, const struct note_key *log_key, struct checkpoint *ret,
                               struct err *err);

/* The same for any log's, as auditors and witnesses meet them: extension lines are passed over, and the origin may have
 * spaces and need not be the key's name. */
MUST_CHECK int checkpoint_open_any(struct bytes note, const struct note_key *log_key, const char *origin,
                                   struct checkpoint *ret, struct err *err);
/* What a note claims; no signature is checked. */
MUST_CHECK int checkpoint_peek(struct bytes note, struct checkpoint *ret, struct err *err);

#endif
