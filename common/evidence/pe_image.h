/* pe_image: reads an EFI program, and computes the hash that firmware measures when it loads it.
 *
 * Sources: Microsoft's "PE Format" and "Windows Authenticode Portable Executable Signature Format". */
#ifndef ENFILADE_EVIDENCE_PE_IMAGE_H
#define ENFILADE_EVIDENCE_PE_IMAGE_H

#include "common/crypto/hash.h"

#define PE_IMAGE_SECTIONS_MAX 96u

struct pe_section {
    char name[9];
    struct bytes data;            /* in the file */
    uint64_t address, loaded_len; /* in memory, where zeros follow the data */
};

struct pe_image { /* it borrows the file */
    struct bytes file;
    struct bytes headers[3]; /* without the checksum and the entry that points to the signatures */
    struct bytes trailer;    /* what follows the sections, without the signatures */
    struct pe_section sections[PE_IMAGE_SECTIONS_MAX]; /* in the order of the file */
    size_t section_count;
};

/* Errors: ERR_FORMAT, whose text says whether the file is truncated or is no EFI program. */
MUST_CHECK int pe_image_read(struct bytes file, struct pe_image *ret, struct err *err);
const struct pe_section *pe_image_find(const struct pe_image *image, const char *name); /* or NULL */
/* Extends `value`, which has `len` bytes, with the image's Authenticode hash. Errors: ERR_NOMEM. */
MUST_CHECK int pe_image_measure(const struct pe_image *image, uint8_t *value, size_t len);

#endif
