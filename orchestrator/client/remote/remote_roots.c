/* remote_roots: asks one node for page after page. */
#include "orchestrator/client/remote/remote_roots.h"
#include "common/base/cleanup.h"

void remote_roots_fetch(struct remote *r, struct remote_node *n, uint64_t from, struct root_pages *ret)
{
    struct message *earlier = n->answer;
    const struct err earlier_err = n->err;
    n->answer = NULL;
    root_pages_init(ret, from);

    for (bool continues = true; continues;) {
        struct msg_document_want want = {.type = bytes_str("root"), .name = bytes_str(ret->name)};
        const struct message question = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {&want, 1}};
        CLEANUP_POINTER(message_free) struct message *page = NULL;
        continues =
            remote_ask(r, n, &question, MESSAGE_DOCUMENTS, &page, NULL) == 0 && root_pages_add(ret, &page->documents);
    }

    n->answer = earlier;
    n->err = earlier_err;
}

void remote_roots_add_missing(struct remote *r, struct remote_node *n, struct remote_candidates *candidates)
{
    struct root_pages pages;
    if (n->answer == NULL || !root_pages_is_full(&n->answer->documents))
        return;

    remote_roots_fetch(r, n, r->shelf != NULL ? shelf_root(r->shelf)->version : 0, &pages);
    for (size_t i = 0; i < pages.all.notes.count; i++)
        (void)remote_candidates_add(candidates, pages.all.notes.at[i].text, true);
    root_pages_done(&pages);
}
