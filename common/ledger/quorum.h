/* quorum: whose cosignatures make a checkpoint valid: witnesses, in groups of groups (C2SP tlog-policy). Pure. */
#ifndef ENFILADE_LEDGER_QUORUM_H
#define ENFILADE_LEDGER_QUORUM_H

#include "common/ledger/cosign.h"

#define QUORUM_GROUPS_MAX 32
#define QUORUM_NAME_MAX 63

struct quorum_group {
    char name[QUORUM_NAME_MAX + 1]; /* for messages; may be cut */
    unsigned need;                  /* of its members; 0: none is needed */
    uint64_t witnesses, groups;     /* its members, as bits 1 << index; the groups stand before this one */
};

struct quorum {
    struct note_key witness[COSIGN_KEYS_MAX]; /* without a name: of a type that we cannot verify */
    size_t witness_count;
    struct quorum_group group[QUORUM_GROUPS_MAX];
    size_t group_count;
    struct quorum_group top; /* what must be met */
};

void quorum_of_mirrors(const struct mirrors *mirrors, struct quorum *ret);
unsigned quorum_least(const struct quorum *q); /* so many witnesses can meet it, if they are the right ones */
/* ERR_QUORUM names a group that is short; *ret_count, the witnesses that cosigned, is set then too. ERR_FORMAT,
 * ERR_SIGNATURE (a line of one of them does not hold). */
MUST_CHECK int quorum_verify(const struct quorum *q, struct bytes note, unsigned *ret_count, struct err *err);

#endif
