/* schema: what the files of the document types share.
 *
 * Private to this folder. Each type has one file with its libcyaml schema (structure), a read function (raw strings to
 * the struct by common/reader, every rule of deploy/manual/reference/documents.md), and a write function. */
#ifndef ENFILADE_DOCUMENTS_SCHEMA_H
#define ENFILADE_DOCUMENTS_SCHEMA_H

#include "common/documents/types.h"

#define CERTIFICATE_MAX 8192u /* bytes of DER */
#define BASE64_MAX(len) (((len) + 2u) / 3u * 4u)
#define PAYLOAD_INLINE_MAX (256u * 1024u)
#define VERSION_MAX INT64_MAX /* so that JSON can say it */

/* One whole DER certificate of a CA. */
MUST_CHECK int read_certificate(struct reader *r, const char *key, const char *text, struct certificate *ret);
/* A node's: signed by its own key, with the subject CN=name and no more. ret_key: SHA-256 of the public key. */
MUST_CHECK int read_identity(struct reader *r, const char *key, const char *text, const char *name,
                             struct certificate *ret, uint8_t ret_key[HASH_LEN]);

/* The lines that every signed document has. */
struct head {
    char *enfilade, *network, *version, *issued, *expires;
};
#define FIELDS_HEAD(struct_)                                                                                           \
    FIELD_TEXT("enfilade", struct_, head.enfilade), FIELD_TEXT("network", struct_, head.network),                      \
        FIELD_TEXT("issued", struct_, head.issued), FIELD_TEXT("expires", struct_, head.expires)
/* Fills network, issued, expires and, unless head->version is NULL, version. */
MUST_CHECK int read_head(struct reader *r, const struct head *head, struct document *d);

struct schema {
    const cyaml_schema_value_t *raw;
    int (*read)(struct reader *r, const void *raw, struct document *d);
    void (*write)(const struct document *d, struct buf *out); /* NULL: written by hand */
};
extern const struct schema root_schema, roster_schema, inventory_schema, policy_schema, envelope_schema, status_schema,
    chain_schema, record_schema, removal_schema;
const struct schema *schema_find(enum document_type type); /* NULL: not in use */

/* Checks the size limit of this type and the final newline. ERR_TOO_LONG, ERR_FORMAT. */
MUST_CHECK int schema_check_text(struct bytes text, enum document_type type, struct err *err);
/* Parses d->text into the fields of d. What it allocates is in d->memory, also after an error. */
MUST_CHECK int schema_read(const struct schema *schema, struct document *d, bool skips_certificates, const char *source,
                           struct err *err);

/* Reads root.forms from a text or note without parsing it. Other documents get SIGNATURE_PLAIN_ONLY. */
enum signature_forms document_text_forms(struct bytes text);
enum signature_forms root_text_forms(struct bytes text); /* the same, for a text that is known to be a root */
/* Did enough distinct holders of this role sign? ERR_SIGNATURE, ERR_THRESHOLD, ERR_FORMAT. */
MUST_CHECK int document_check_role(struct bytes note, const struct root *root, enum role role, struct err *err);

/* Parses a note that repair_record_write_note made for this envelope, without verifying anything again. */
MUST_CHECK int document_with_note(const struct document *envelope, struct bytes note, struct document **ret,
                                  struct err *err);

/* For write functions. */
void write_head(const struct document *d, bool version, struct buf *out);
void write_parts(const struct document *d, struct buf *out); /* the line that names them, if there are any */
void write_time(struct buf *out, const char *key, uint64_t ms);
void write_hex(struct buf *out, const char *key, struct bytes data); /* key is text up to the value: "  ak: " */
void write_base64(struct buf *out, const char *key, struct bytes data);
void write_vkeys(struct buf *out, const struct note_key *keys, size_t count); /* "[a, b]" */

#endif
