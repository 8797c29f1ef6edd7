/* cose: reads the four members of a COSE_Sign1 and builds the bytes that it signs. */
#include "common/evidence/kit/cose.h"
#include <cbor.h>

enum { HEADER_ALG = 1, HEADER_CRITICAL = 2, TAG_MAC0 = 17 };

static void put_string(struct buf *b, struct bytes data)
{
    uint8_t head[9];
    buf_put(b, BYTES(head, cbor_encode_bytestring_start(data.len, head, sizeof(head))));
    buf_put(b, data);
}

/* The numbers are those of RFC 9053, section 2.1. */
static const char *algorithm_name(int64_t number)
{
    switch (number) {
    case -7:
        return "ES256";
    case -35:
        return "ES384";
    case -36:
        return "ES512";
    default:
        return NULL;
    }
}

static int read_algorithm(struct verification *q, struct cose *c)
{
    struct item header = {.kind = ITEM_NONE};
    if (c->protected.len > 0)
        TRY(item_parse(q, c->protected, &header));

    c->alg = algorithm_name(item_get(&header, HEADER_ALG)->number);
    TRY(REQUIRE(q, ALGORITHM, c->alg != NULL, "COSE: the protected header names none of ES256, ES384, ES512"));
    return REQUIRE(q, FORMAT, item_get(&header, HEADER_CRITICAL)->kind == ITEM_NONE, "COSE: it has critical headers");
}

static bool is_sign1(const struct item *top)
{
    static const enum item_kind kinds[] = {ITEM_BYTES, ITEM_MAP, ITEM_BYTES, ITEM_BYTES};
    if (top->kind != ITEM_ARRAY || top->count != 4)
        return false;

    for (size_t i = 0; i < 4; i++)
        if (top->at[i].kind != kinds[i] || top->at[i].tag != ITEM_UNTAGGED)
            return false;
    return top->tag == COSE_SIGN1_TAG || top->tag == ITEM_UNTAGGED;
}

int cose_parse(struct verification *q, struct bytes data, struct cose *ret)
{
    struct item top;
    TRY(item_parse(q, data, &top));
    if (top.tag == TAG_MAC0)
        return REFUSE(q, ALGORITHM, "COSE: a Mac0 cannot be verified with a public key");
    TRY(REQUIRE(q, FORMAT, is_sign1(&top), "not a COSE_Sign1"));

    struct cose c = {.is_tagged = top.tag == COSE_SIGN1_TAG,
                     .has_unprotected = top.at[1].count > 0,
                     .protected = top.at[0].bytes,
                     .payload = top.at[2].bytes,
                     .signature = top.at[3].bytes};
    TRY(read_algorithm(q, &c));

    /* The signature covers the array ["Signature1", protected header, empty external data, payload]. */
    struct buf b;
    buf_init(&b, data.len + 64);
    buf_str(&b, "\x84\x6aSignature1");
    put_string(&b, c.protected);
    put_string(&b, BYTES_NONE);
    put_string(&b, c.payload);
    c.signed_bytes = verification_take_buf(q, &b);

    *ret = c;
    return 0;
}
