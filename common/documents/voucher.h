/* voucher: a signed note in which one person confirms which keys a device has.
 *
 *   enfilade: voucher/v1
 *   network: example.net
 *   device: web-1
 *   key: HEX          as in the inventory
 *   ak: HEX           if the device has one
 *   chip: HEX         if the device has one
 *   expires: TIME     optional
 *
 * A voucher has exactly one valid spelling and one signature. A device stores its vouchers one after another in a file,
 * and sends that to stages with the factor `vouched`. A voucher counts only if it matches the inventory exactly, so
 * every check against the inventory is also a check against the voucher. */
#ifndef ENFILADE_DOCUMENTS_VOUCHER_H
#define ENFILADE_DOCUMENTS_VOUCHER_H

#include "common/documents/document.h"
#include "common/factors/vouched.h"

#define VOUCHERS_LEN_MAX ((size_t)16 * 1024) /* bytes of a device's file; must match proto/shape.c */

/* Appends the text. expires_ms is a whole number of seconds, or 0 for a voucher that never expires. */
void voucher_text(const char *network, const struct device *d, uint64_t expires_ms, struct buf *out);

struct voucher_check {
    const char *network;
    const struct device *device;   /* the inventory's row; NULL: not enrolled */
    const struct factor *tree;     /* its factors `vouched` name the signers */
    const struct document *status; /* a key that it revokes as an approver does not count; may be NULL */
    uint64_t now_ms;
    const struct document *root; /* it says in which forms people may sign; may be NULL */
};
/* Verifies at most VOUCHERS_MAX signatures. A voucher that is malformed or does not count is skipped, and ret->why says
 * why. */
void vouchers_verify(const struct voucher_check *c, struct bytes notes, struct vouchers *ret);

/* Reads a device's file and undoes what an editor or mail program may have changed. The result is empty if path is NULL
 * or the file does not exist. ret_notes is initialised here, and the caller calls buf_done on it even after an error.
 * Errors: ERR_CONFIG, ERR_IO. */
MUST_CHECK int vouchers_load(const char *path, struct buf *ret_notes, struct err *err);

#endif
