/* sev_guest: gets an SEV-SNP report from /dev/sev-guest, for kernels that have no configfs-tsm. */
#ifndef ENFILADE_ATTEST_SEV_GUEST_H
#define ENFILADE_ATTEST_SEV_GUEST_H

#include "common/base/bytes.h"

#define SEV_GUEST_DEFAULT "/dev/sev-guest"
#define SEV_GUEST_VMPL_LAST 3u

/* Appends the report, and the host's table of certificates, which is all zeros if the host supplies none. *vmpl is the
 * first level to ask for. If `may_rise` is set and the firmware refuses it, higher ones are tried, and *vmpl becomes
 * the one that worked. Errors: ERR_BUSY if a retry may help, ERR_CONFIG, ERR_IO, ERR_NOMEM. */
MUST_CHECK int sev_guest_report(const char *path, const uint8_t bind[64], bool may_rise, uint64_t *vmpl,
                                struct buf *report, struct buf *certificates, struct err *err);

#endif
