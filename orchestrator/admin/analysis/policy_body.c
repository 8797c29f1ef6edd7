/* policy_body: removes top-level keys line by line, which works because a signed text has one value on each line. */
#include "orchestrator/admin/analysis/policy_body.h"
#include "common/base/macros.h"
#include <string.h>

/* `was_dropped` is the answer for the line before, whose value this line may continue. */
static bool is_dropped(struct bytes line, bool was_dropped)
{
    static const char *const keys[] = {"version", "issued", "expires", "zones"};
    if (line.len == 0 || line.p[0] == ' ' || line.p[0] == '-')
        return was_dropped;

    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        size_t len = strlen(keys[i]);
        if (line.len > len && memcmp(line.p, keys[i], len) == 0 && (line.p[len] == ':' || line.p[len] == ' '))
            return true;
    }
    return false;
}

static void copy_body(struct bytes text, struct bytes places, struct buf *out, struct buf *out_places)
{
    struct cursor lines = {text}, positions = {places};
    struct bytes line, position = BYTES_NONE;
    bool drops = false;
    while (cursor_line(&lines, &line) == 0) {
        bool has_position = cursor_take(&positions, sizeof(struct draft_position), &position) == 0;
        drops = is_dropped(line, drops);
        if (drops)
            continue;

        buf_put(out, BYTES(line.p, line.len + 1));
        if (has_position && out_places != NULL)
            buf_put(out_places, position);
    }
}

void policy_body_write(struct bytes text, struct buf *out)
{
    copy_body(text, BYTES_NONE, out, NULL);
}

int policy_body_convert(struct bytes text, struct draft *ret, struct err *err)
{
    struct draft whole;
    int rc = draft_convert(text, &whole, err);
    buf_init(&ret->text, whole.text.max);
    buf_init(&ret->places, whole.places.max);

    if (rc == 0)
        copy_body(buf_view(&whole.text), buf_view(&whole.places), &ret->text, &ret->places);
    draft_done(&whole);

    if (rc == 0 && !(buf_ok(&ret->text) && buf_ok(&ret->places)))
        return err_set(err, ERR_NOMEM, "out of memory");
    return rc;
}
