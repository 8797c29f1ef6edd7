/* pe_image: finds the headers and sections of a PE file. */
#include "common/evidence/pe_image.h"
#include "common/base/macros.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/evidence/boot_phases.h"
#include "common/evidence/kit/field.h"
#include <openssl/evp.h>
#include <string.h>

#define DOS_HEADER_LEN 64u
#define COFF_HEADER_LEN 24u /* with the signature */
#define SECTION_HEADER_LEN 40u
#define SYMBOL_LEN 18u
#define PE32 0x10bu
#define PE32_PLUS 0x20bu
#define SIGNATURES_ENTRY 4u
#define ENTRY_LEN 8u

/* The offsets of fields, from Microsoft's "PE Format". */
enum { COFF_HEADER_OFFSET_AT = 60 };                                                               /* DOS header */
enum { SECTION_COUNT_AT = 6, SYMBOLS_OFFSET_AT = 12, SYMBOL_COUNT_AT = 16, OPTIONAL_LEN_AT = 20 }; /* COFF header */
enum { HEADERS_LEN_AT = 60, CHECKSUM_AT = 64, PE32_ENTRIES_AT = 96, PE32_PLUS_ENTRIES_AT = 112 };  /* optional header */
enum { LOADED_LEN_AT = 8, ADDRESS_AT = 12, DATA_LEN_AT = 16, DATA_OFFSET_AT = 20 };                /* section header */
enum { TABLE_OFFSET_AT = 0, TABLE_LEN_AT = 4 };                                                    /* data directory */

static int take(struct bytes file, uint64_t at, uint64_t len, struct bytes *ret, struct err *err)
{
    if (at > file.len || len > file.len - at)
        return err_set(err, ERR_FORMAT, "the EFI program is truncated after %zu bytes: copy or build it again",
                       file.len);
    *ret = field_at(file, at, len);
    return 0;
}

static int refuse(const char *why, struct err *err)
{
    return err_set(err, ERR_FORMAT, "not an EFI program: %s", why);
}

static int add_section(struct pe_image *image, struct bytes header, struct err *err)
{
    struct pe_section s = {.loaded_len = field_le(header, LOADED_LEN_AT, 4),
                           .address = field_le(header, ADDRESS_AT, 4)};
    uint64_t len = field_le(header, DATA_LEN_AT, 4);
    memcpy(s.name, header.p, sizeof(s.name) - 1);
    TRY(take(image->file, len > 0 ? field_le(header, DATA_OFFSET_AT, 4) : 0, len, &s.data, err));

    /* Keep the sections in the order of the file, in which they are hashed. */
    size_t at = image->section_count++;
    for (; at > 0 && image->sections[at - 1].data.p > s.data.p; at--)
        image->sections[at] = image->sections[at - 1];
    image->sections[at] = s;
    return 0;
}

/* Programs from GNU ld end with symbols and their names. Nothing uses those, but the hash covers them. */
static int check_symbols(struct bytes file, struct bytes coff, struct err *err)
{
    struct bytes names = BYTES_NONE;
    uint64_t at = field_le(coff, SYMBOLS_OFFSET_AT, 4);
    uint64_t names_at = at + SYMBOL_LEN * field_le(coff, SYMBOL_COUNT_AT, 4);
    if (at == 0)
        return 0;

    TRY(take(file, names_at, 4, &names, err));
    return take(file, names_at, field_le(names, 0, 4), &names, err);
}

static int split_headers(struct pe_image *image, struct bytes optional, uint64_t *ret_signatures_len, struct err *err)
{
    uint64_t magic = optional.len >= 2 ? field_le(optional, 0, 2) : 0;
    size_t entries_at = magic == PE32 ? PE32_ENTRIES_AT : PE32_PLUS_ENTRIES_AT;
    size_t entry_at = entries_at + (size_t)SIGNATURES_ENTRY * ENTRY_LEN;
    if ((magic != PE32 && magic != PE32_PLUS) || optional.len < entries_at)
        return refuse("it has no optional header", err);

    struct bytes all = BYTES_NONE, signatures = BYTES_NONE;
    size_t at = (size_t)(optional.p - image->file.p), after_checksum = at + CHECKSUM_AT + 4;
    bool has_entry = field_le(optional, entries_at - 4, 4) > SIGNATURES_ENTRY;
    TRY(take(image->file, 0, field_le(optional, HEADERS_LEN_AT, 4), &all, err));
    if (all.len < at + optional.len || (has_entry && optional.len < entry_at + ENTRY_LEN))
        return refuse("the sizes of its headers are inconsistent", err);

    /* The hash leaves out the checksum and the entry for the signatures, because signing changes both. */
    size_t skip_at = has_entry ? at + entry_at : all.len, resume_at = has_entry ? skip_at + ENTRY_LEN : all.len;
    image->headers[0] = field_at(all, 0, at + CHECKSUM_AT);
    image->headers[1] = field_at(all, after_checksum, skip_at - after_checksum);
    image->headers[2] = field_at(all, resume_at, all.len - resume_at);

    if (has_entry && field_le(all, skip_at + TABLE_LEN_AT, 4) > 0)
        TRY(take(image->file, field_le(all, skip_at + TABLE_OFFSET_AT, 4), field_le(all, skip_at + TABLE_LEN_AT, 4),
                 &signatures, err));
    *ret_signatures_len = signatures.len;
    return 0;
}

/* Firmware takes the trailer to begin at the sum of all sizes, wherever the sections lie. */
static int find_trailer(struct pe_image *image, uint64_t signatures_len, struct err *err)
{
    uint64_t at = (uint64_t)(image->headers[2].p - image->file.p) + image->headers[2].len;
    for (size_t i = 0; i < image->section_count; i++)
        at += image->sections[i].data.len;

    if (at >= image->file.len)
        return 0;
    if (signatures_len > image->file.len - at)
        return refuse("its signatures overlap its sections", err);
    image->trailer = field_at(image->file, at, image->file.len - at - signatures_len);
    return 0;
}

int pe_image_read(struct bytes file, struct pe_image *ret, struct err *err)
{
    struct pe_image image = {.file = file};
    struct bytes dos = BYTES_NONE, coff = BYTES_NONE, optional = BYTES_NONE, table = BYTES_NONE;
    uint64_t signatures_len = 0;

    if (file.len < 2 || memcmp(file.p, "MZ", 2) != 0)
        return refuse("it does not begin with MZ", err);

    TRY(take(file, 0, DOS_HEADER_LEN, &dos, err));
    uint64_t at = field_le(dos, COFF_HEADER_OFFSET_AT, 4);
    TRY(take(file, at, COFF_HEADER_LEN, &coff, err));
    if (memcmp(coff.p, "PE\0", 4) != 0)
        return refuse("it has no PE header", err);

    uint64_t count = field_le(coff, SECTION_COUNT_AT, 2);
    if (count > PE_IMAGE_SECTIONS_MAX)
        return refuse("it has too many sections", err);

    TRY(take(file, at + COFF_HEADER_LEN, field_le(coff, OPTIONAL_LEN_AT, 2), &optional, err));
    TRY(split_headers(&image, optional, &signatures_len, err));

    TRY(take(file, at + COFF_HEADER_LEN + optional.len, count * SECTION_HEADER_LEN, &table, err));
    for (size_t i = 0; i < count; i++)
        TRY(add_section(&image, field_at(table, i * SECTION_HEADER_LEN, SECTION_HEADER_LEN), err));

    TRY(check_symbols(file, coff, err));
    TRY(find_trailer(&image, signatures_len, err));

    *ret = image;
    return 0;
}

const struct pe_section *pe_image_find(const struct pe_image *image, const char *name)
{
    for (size_t i = 0; i < image->section_count; i++)
        if (image->sections[i].loaded_len > 0 && str_equal(image->sections[i].name, name))
            return &image->sections[i];
    return NULL;
}

static bool add(EVP_MD_CTX *context, struct bytes data)
{
    return data.len == 0 || EVP_DigestUpdate(context, data.p, data.len) == 1;
}

int pe_image_measure(const struct pe_image *image, uint8_t *value, size_t len)
{
    uint8_t digest[HASH512_LEN];
    CLEANUP_POINTER(EVP_MD_CTX_free) EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool ok = context != NULL && EVP_DigestInit(context, EVP_get_digestbyname(boot_phases_hash_name(len))) == 1;

    for (size_t i = 0; i < COUNT_OF(image->headers); i++)
        ok = ok && add(context, image->headers[i]);
    for (size_t i = 0; i < image->section_count; i++)
        ok = ok && add(context, image->sections[i].data);
    ok = ok && add(context, image->trailer) && EVP_DigestFinal(context, digest, NULL) == 1;

    return ok ? boot_phases_extend(value, BYTES(digest, len)) : ERR_NOMEM;
}
