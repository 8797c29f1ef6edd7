/* missing: lists the samples of evidence for which one node lacked collateral. */
#include "common/base/cleanup.h"
#include "common/collateral/collateral_missing.h"
#include "orchestrator/admin/commands/policy/collateral/collateral.h"
#include <stdio.h>

static int take_sample(const struct collateral_job *job, const struct msg_piece *m, struct err *err)
{
    struct piece sample;
    TRY(piece_view(m, &sample, err));
    CLEANUP(buf_done) struct buf name = {.max = 4 * COLLATERAL_MISSING_BYTES_MAX};
    buf_printable(&name, piece_part(&sample, COLLATERAL_MISSING_PART));

    if (job->json != NULL)
        json_bytes(job->json, NULL, buf_view(&name));
    else
        printf("%s: %s\n", job->node, buf_cstr(&name) != NULL ? buf_cstr(&name) : "?");
    return piece_pack(&sample, job->samples, err);
}

static int take_page(const struct collateral_job *job, unsigned first, size_t *total, struct err *err)
{
    char texts[COLLATERAL_MISSING_PAGE][24];
    struct msg_collateral_name names[COLLATERAL_MISSING_PAGE];
    CLEANUP_POINTER(message_free) struct message *page = NULL;
    struct message question = {.type = MESSAGE_COLLATERAL_GET, .collateral_get = {{names, COLLATERAL_MISSING_PAGE}}};
    for (unsigned i = 0; i < COLLATERAL_MISSING_PAGE; i++) {
        (void)snprintf(texts[i], sizeof(texts[i]), COLLATERAL_MISSING_NAME "%u", first + i);
        names[i].name = bytes_str(texts[i]);
    }

    TRY(collateral_ask(job, &question, MESSAGE_COLLATERAL, &page, err));
    for (size_t i = 0; i < page->collateral.items.count && i < COLLATERAL_MISSING_PAGE; i++, ++*total)
        TRY(take_sample(job, &page->collateral.items.at[i], err));
    return 0;
}

int missing_list(const struct collateral_job *job, struct err *err)
{
    size_t total = 0;
    int rc = 0;
    if (job->json != NULL)
        json_open(job->json, "missing", '[');

    for (unsigned first = 0; rc == 0 && first < COLLATERAL_MISSING_MAX; first += COLLATERAL_MISSING_PAGE)
        rc = take_page(job, first, &total, err);
    if (job->json != NULL)
        json_close(job->json, ']');
    else if (rc == 0 && total == 0)
        printf("%s: nothing is missing\n", job->node);
    return rc;
}
