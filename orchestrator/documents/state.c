/* state: writes one file for each document. */
#include "orchestrator/documents/state.h"
#include "common/base/yaml.h"
#include "orchestrator/documents/rosters.h"
#include <limits.h>
#include <stdio.h>

bool state_is_newest(const struct shelf *s, const struct document *doc)
{
    const struct envelope *e = &doc->envelope;
    return doc == (doc->type == DOCUMENT_ENVELOPE ? shelf_find_envelope(s, e->owner, e->id)
                                                  : shelf_find(s, doc->type, bytes_str(doc->name)));
}

/* The names are "roster.note", "policy-db-policy.note", "root-2.note" and "envelope-ID-OWNER.note". Every root is
 * kept, because each verifies the next. Envelope names include the owner, because two owners may use one id. */
static int path_of(const char *directory, const struct document *doc, char ret[PATH_MAX], struct err *err)
{
    char more[2 * ED25519_PUBLIC_LEN + 2] = "";
    if (doc->type == DOCUMENT_ROOT)
        snprintf(more, sizeof(more), "-%llu", (unsigned long long)doc->version);
    if (doc->type == DOCUMENT_ENVELOPE) {
        more[0] = '-';
        hex_encode(BYTES_OF(doc->envelope.owner), more + 1);
    }
    int n = snprintf(ret, PATH_MAX, "%s/%s%s%s%s.note", directory, document_type_name(doc->type),
                     doc->name[0] != '\0' ? "-" : "", doc->name, more);
    return n > 0 && n < PATH_MAX ? 0 : err_set(err, ERR_TOO_LONG, "state: path too long");
}

static bool is_saved(const char *path, struct bytes note)
{
    struct buf there;
    bool same = file_read(path, NOTE_MAX, &there, NULL) == 0 && bytes_equal(buf_view(&there), note);
    buf_done(&there);
    return same;
}

int state_save(const char *directory, const struct shelf *shelf, const struct document *doc, struct err *err)
{
    char path[PATH_MAX];
    if (doc->type == DOCUMENT_CHAIN || !state_is_newest(shelf, doc))
        return 0;
    TRY(path_of(directory, doc, path, err));
    if (is_saved(path, doc->note))
        return 0;
    if (doc->type == DOCUMENT_ROSTER)
        TRY(rosters_keep(directory, err));
    return file_write(path, doc->note, 0644, err);
}
