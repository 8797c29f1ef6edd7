/* describe_key: writes a key with its holder's name, for the description of a change. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_inside.h"

struct key_words describe_key(const struct document *root, const struct note_key *key)
{
    struct key_words ret = {""};
    CLEANUP(buf_done) struct buf text = {.max = sizeof(ret.text)};
    buf_printf(&text, "%s (", change_key_name(root->network, key));
    note_key_text(key, &text);
    buf_str(&text, ")");

    const char *whole = buf_cstr(&text);
    WORDS_COPY(ret.text, whole != NULL ? whole : "?");
    return ret;
}
