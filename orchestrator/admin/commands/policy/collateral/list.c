/* list: lists the collateral of one node, page by page. */
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/policy/collateral/collateral.h"
#include "orchestrator/cli/cli.h"
#include <inttypes.h>

#define LABELS_MAX 1000000u /* a node could send pages without end */

static void print_item(const struct collateral_job *job, const struct msg_collateral_label *l)
{
    bool is_expired = l->expires_ms <= cli_now_s_ms();
    if (job->json == NULL) {
        printf("%s: issued %s  %s %s  serial %-3" PRIu64 " %.*s\n", job->node, time_text(l->issued_ms).text,
               is_expired ? "EXPIRED" : "expires", time_text(l->expires_ms).text, l->serial, PRINTF_BYTES(l->name));
        return;
    }

    json_open(job->json, NULL, '{');
    json_bytes(job->json, "name", l->name);
    json_number(job->json, "serial", l->serial);
    json_number(job->json, "issued_ms", l->issued_ms);
    json_number(job->json, "expires_ms", l->expires_ms);
    json_flag(job->json, "expired", is_expired);
    json_number(job->json, "bytes", l->size);
    json_close(job->json, '}');
}

static int print_all(const struct collateral_job *job, size_t *total, struct err *err)
{
    name_text after = "";
    for (size_t count = 1; count > 0; *total += count) {
        struct message *page = NULL, question = {.type = MESSAGE_COLLATERAL_LIST_GET};
        question.collateral_list_get = (struct msg_collateral_list_get){.after = bytes_str(after)};
        TRY(collateral_ask(job, &question, MESSAGE_COLLATERAL_LIST, &page, err));
        count = *total < LABELS_MAX ? page->collateral_list.labels.count : 0;

        for (size_t i = 0; i < count; i++) {
            const struct msg_collateral_label *l = &page->collateral_list.labels.at[i];
            print_item(job, l);
            WORDS_COPY_BYTES(after, l->name);
        }
        message_free(page);
    }
    return 0;
}

int list_collateral(const struct collateral_job *job, struct err *err)
{
    size_t total = 0;
    if (job->json != NULL)
        json_open(job->json, "items", '[');
    int rc = print_all(job, &total, err);
    if (job->json != NULL)
        json_close(job->json, ']');
    else if (rc == 0 && total == 0)
        printf("%s: no collateral\n", job->node);
    return rc;
}
