/* voucher: a note in which one signer confirms which keys a device has.
 *
 *   enfilade: voucher/v1
 *   network: example.net
 *   device: web-1
 *   key: HEX          as in the inventory
 *   ak: HEX           if the device has one
 *   chip: HEX         likewise
 *   expires: TIME     optional
 *
 * It has one spelling and one signature. A device keeps its vouchers one after the other in a file, and sends that to
 * stages with the factor `vouched`. A voucher counts only if the inventory says exactly the same, so whatever is
 * compared with the inventory is compared with the voucher too. */
#ifndef ENFILADE_DOCUMENTS_VOUCHER_H
#define ENFILADE_DOCUMENTS_VOUCHER_H

#include "common/documents/document.h"
#include "common/factors/vouched.h"

#define VOUCHERS_LEN_MAX ((size_t)16 * 1024) /* of a device's file; as in proto/shape.c */

/* Appends the text. expires_ms: whole seconds; 0: never. */
void voucher_text(const char *network, const struct device *d, uint64_t expires_ms, struct buf *out);

struct voucher_check {
    const char *network;
    const struct device *device;   /* the inventory's row; NULL: not enrolled */
    const struct factor *tree;     /* its factors `vouched` name the signers */
    const struct document *status; /* a key that it revokes as an approver's does not count; may be NULL */
    uint64_t now_ms;
};
/* Verifies at most VOUCHERS_MAX signatures. What is malformed or does not count is skipped, and named in ret->why. */
void vouchers_verify(const struct voucher_check *c, struct bytes notes, struct vouchers *ret);

/* A device's file, as an editor or a mail program saved it; empty if path is NULL or there is no such file. ret_notes
 * is initialised here, and the caller's to buf_done after a failure too. ERR_CONFIG, ERR_IO. */
MUST_CHECK int vouchers_load(const char *path, struct buf *ret_notes, struct err *err);

#endif
