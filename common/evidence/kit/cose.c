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

static int read_algorithm(struct verification *q, struct cose *c)
{
    struct item header = {.kind = ITEM_NONE};
    if (c->protected.len > 0)
        TRY(item_parse(q, c->protected, &header));
    int64_t alg = item_get(&header, HEADER_ALG)->number;
    c->alg = alg == -7 ? "ES256" : alg == -35 ? "ES384" : alg == -36 ? "ES512" : NULL;
    TRY(REQUIRE(q, ALGORITHM, c->alg != NULL, "COSE: the protected header names none of ES256, ES384, ES512"));
    return REQUIRE(q, FORMAT, item_get(&header, HEADER_CRITICAL)->kind == ITEM_NONE, "COSE: it has critical headers");
}

int cose_parse(struct verification *q, struct bytes data, struct cose *ret)
{
    static const enum item_kind kinds[] = {ITEM_BYTES, ITEM_MAP, ITEM_BYTES, ITEM_BYTES};
    struct item top;
    struct buf b;
    TRY(item_parse(q, data, &top));
    if (top.tag == TAG_MAC0)
        return REFUSE(q, ALGORITHM, "COSE: a Mac0 cannot be verified with a public key");
    bool ok = top.kind == ITEM_ARRAY && top.count == 4 && (top.tag == COSE_SIGN1_TAG || top.tag == ITEM_UNTAGGED);
    for (size_t i = 0; ok && i < 4; i++)
        ok = top.at[i].kind == kinds[i] && top.at[i].tag == ITEM_UNTAGGED;
    TRY(REQUIRE(q, FORMAT, ok, "not a COSE_Sign1"));
    struct cose c = {.is_tagged = top.tag == COSE_SIGN1_TAG,
                     .has_unprotected = top.at[1].count > 0,
                     .protected = top.at[0].bytes,
                     .payload = top.at[2].bytes,
                     .signature = top.at[3].bytes};
    TRY(read_algorithm(q, &c));
    buf_init(&b, data.len + 64);
    buf_str(&b, "\x84\x6aSignature1");
    put_string(&b, c.protected);
    put_string(&b, BYTES_NONE);
    put_string(&b, c.payload);
    c.signed_bytes = verification_take_buf(q, &b);
    *ret = c;
    return 0;
}
