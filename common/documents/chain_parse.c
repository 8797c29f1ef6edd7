/* chain_parse: checks the first line of a text, then parses it with the chain's schema. */
#include "common/documents/chain_parse.h"
#include "common/documents/schema.h"

#define FIRST_LINE "enfilade: chain/v1"

int chain_parse(struct bytes text, const char *source, struct document *ret, struct err *err)
{
    struct cursor c = {text};
    struct bytes line;
    if (cursor_line(&c, &line) != 0 || !bytes_is(line, FIRST_LINE))
        return err_set(err, ERR_FORMAT, "%s: line 1: not a chain: the first line must be \"" FIRST_LINE "\"", source);
    int rc = schema_check_text(text, DOCUMENT_CHAIN, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", source);

    struct document chain = {.type = DOCUMENT_CHAIN, .note = text, .text = text};
    sha256(text, chain.hash);
    rc = schema_read(&chain_schema, &chain, false, source, err);
    if (rc == 0)
        *ret = chain;
    else
        chain_parse_done(&chain);
    return rc;
}

void chain_parse_done(struct document *chain)
{
    arena_done(&chain->memory);
}
