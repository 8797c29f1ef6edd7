/* build_statement: a signed note in which one signer lists the measurements of one version of a build.
 *
 *   enfilade: build/v1
 *   network: example.net
 *   name: web
 *   version: 42
 *   format: tpm2
 *   signer: ci+0a1b2c3d+AQ…
 *   issued: TIME
 *   expires: TIME         optional
 *   pcrs.11: HEX          one line for each value, in ascending order of the lines; a key may have several values
 *   pcrs.4: HEX
 *
 * A statement has one valid spelling and one signature. Nodes hold it as an item of collateral. The statements of one
 * signer for one name and format are a series. An item's name consists of the name of its series and the version. */
#ifndef ENFILADE_EVIDENCE_BUILD_STATEMENT_H
#define ENFILADE_EVIDENCE_BUILD_STATEMENT_H

#include "common/evidence/format.h"

#define BUILD_STATEMENT_MAX ((size_t)16 * 1024) /* bytes of a note */
#define BUILD_ITEM_FORMAT "build"               /* of the piece that holds a statement */
#define BUILD_ITEM_PART "statement"
#define BUILD_ITEM_PREFIX "build-"
#define BUILD_SERIES_LEN 39u  /* the prefix, 32 hex digits and a hyphen */
#define BUILD_SERIES_MAX 256u /* a node keeps this many of the highest versions of a series */
#define BUILD_NEVER_MS UINT64_C(253402300799000)

struct build_statement {
    name_text network, name;
    uint64_t version;
    const struct evidence_format *format;
    struct note_key signer;
    uint64_t issued_ms, expires_ms; /* BUILD_NEVER_MS if it does not expire */
    struct bytes note, text;        /* borrowed */
    struct bytes values;            /* the lines after the head; borrowed */
};

/* A value that a statement can list: a hex claim, or one register. */
struct build_measure {
    const struct claim_rule *rule;
    unsigned index; /* of a register, else 0 */
    char key[48];   /* "measurement", "pcrs.4" */
};
bool build_measure_is_possible(const struct claim_rule *rule);
/* Returns ERR_FORMAT with a message that lists the format's keys. */
MUST_CHECK int build_measure_find(const struct evidence_format *f, struct bytes key, struct build_measure *ret,
                                  struct err *err);
/* Returns the evidence's value in hex, or NULL. */
const char *build_measure_claim(const struct claims *c, const struct claim_rule *rule, unsigned index);
/* Checks one line "KEY: HEX" without its newline. Returns ERR_FORMAT. */
MUST_CHECK int build_statement_check_value(const struct evidence_format *f, struct bytes line, struct err *err);

/* Appends the text to sign. It does not use s->note and s->text. */
void build_statement_write(const struct build_statement *s, struct buf *out);
/* Reads the head, and checks neither the values nor the signature. Returns ERR_FORMAT or ERR_TOO_LONG. */
MUST_CHECK int build_statement_peek(struct bytes note, struct build_statement *ret, struct err *err);
/* Checks the spelling, the values and the signature of what build_statement_peek has read. This says nothing about
 * whether a policy trusts the signer. Returns ERR_FORMAT, ERR_SIGNATURE or ERR_NOMEM. */
MUST_CHECK int build_statement_verify(const struct build_statement *s, struct err *err);

/* Returns whether the statement lists this value for the key. If hex is NULL, any value counts. */
bool build_statement_lists(const struct build_statement *s, const char *key, const char *hex);

/* Computes the hash by which a status revokes a version, for all signers and formats. */
void build_statement_id(const char *name, uint64_t version, uint8_t ret[HASH_LEN]);

void build_statement_series(const char *name, const char *format, const uint8_t signer[ED25519_PUBLIC_LEN],
                            name_text ret);
void build_statement_item_name(const char *series, uint64_t version, name_text ret);
/* Verifies an item of collateral and labels it. Errors: those above, ERR_CONFIG (another network), ERR_EXPIRED. */
MUST_CHECK int build_statement_endorse(const struct piece *item, const char *network, uint64_t now_ms,
                                       struct collateral_label *ret, struct err *err);

#endif
