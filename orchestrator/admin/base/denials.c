/* denials: asks for the records after an id, which begins with 48 bits of time. */
#include "orchestrator/admin/base/denials.h"
#include "common/base/cleanup.h"
#include <string.h>

#define PAGES_MAX 8192u /* enough for 100,000 records of the largest size */

/* Returns false if the page has no new record. */
static bool visit_page(const struct denials_reader *r, const struct msg_denials *page, uint8_t after[DENIAL_ID_LEN])
{
    bool has_moved = false;
    for (size_t i = 0; i < page->records.count; i++) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        if (message_unpack(MESSAGE_EXPLAIN, page->records.at[i].text, &m, NULL) != 0)
            continue;

        struct bytes id = m->explain.denial_id;
        if (id.len == DENIAL_ID_LEN && memcmp(id.p, after, DENIAL_ID_LEN) > 0) {
            memcpy(after, id.p, DENIAL_ID_LEN);
            has_moved = true;
            r->visit(r->arg, &m->explain);
        }
    }
    return has_moved;
}

int denials_each(const struct denials_reader *r, uint64_t since_ms, struct err *err)
{
    uint8_t after[DENIAL_ID_LEN] = {0};
    for (size_t i = 0; i < 6; i++)
        after[i] = (uint8_t)(since_ms >> (40 - 8 * i));

    for (unsigned page = 0; page < PAGES_MAX; page++) {
        struct message question = {.type = MESSAGE_DENIALS_GET, .denials_get = {BYTES_OF(after)}}, *answer = NULL;
        TRY(r->ask(r->node, &question, &answer, err));
        const bool has_moved = visit_page(r, &answer->denials, after);
        message_free(answer);
        if (!has_moved)
            return 0;
    }
    return err_set(err, ERR_TOO_LONG, "a node sends more denials than it can have");
}
