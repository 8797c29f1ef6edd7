/* needed_evidence: collects the evidence formats from the leaves of a tree of factors. */
#include "orchestrator/walk/needed_evidence.h"
#include "common/factors/evidence.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

static void add(const struct factor *tree, const struct factor *f, struct attest_order *order)
{
    const struct evidence_format *format = evidence_find(bytes_str(evidence_asked(f)));
    for (size_t i = 0; i < f->child_count; i++)
        add(tree, &f->children[i], order);
    if (format == NULL)
        return;
    for (size_t i = 0; i < order->count; i++)
        if (strcmp(order->wants[i].format, format->name) == 0)
            return;
    assert(order->count < ATTEST_WANTS_MAX); /* there are fewer formats */
    struct attest_want want = {format->name, evidence_registers(tree, format->name)};
    order->wants[order->count++] = want;
}

void needed_evidence_add(const struct factor *tree, struct attest_order *order)
{
    add(tree, tree, order);
}

void needed_evidence_missing(const struct factor *tree, const struct attest_result *r, name_text ret)
{
    struct attest_order order = {.count = 0};
    needed_evidence_add(tree, &order);
    ret[0] = '\0';
    for (size_t w = 0; w < order.count; w++) {
        const char *format = order.wants[w].format;
        size_t i = 0, len = strlen(ret);
        while (i < r->count && strcmp(r->at[i].format, format) != 0)
            i++;
        if (i == r->count)
            (void)snprintf(ret + len, sizeof(name_text) - len, "%s%s", len > 0 ? ", " : "", format);
    }
}
