/* missing_secrets: lists the secrets by their names, or by their labels if they have any. */
#include "orchestrator/api/missing_secrets.h"

#define TEXT_MAX ((size_t)ENF_NAMES_MAX * ERR_TEXT_MAX)

void missing_secrets_describe(const struct enf_request *r, struct outcome *whole)
{
    size_t count = 0;
    bool has_label = false;
    for (size_t i = 0; i < r->item_count; i++) {
        count += whole->parts[i].is_missing;
        has_label = has_label || (whole->parts[i].is_missing && r->items[i].label != NULL);
    }
    if (count == 1 && !has_label)
        return;

    /* This is reported if there is no memory for the list. The first part's own error has the name in it. */
    err_set(&whole->err, ERR_NOT_FOUND, "%zu %s not found", count, count == 1 ? "secret was" : "secrets were");

    struct buf *text = &whole->missing_text;
    const char *separator = ": ";
    buf_init(text, TEXT_MAX);
    buf_str(text, whole->err.text);
    for (size_t i = 0; i < r->item_count; i++) {
        const struct request_item *item = &r->items[i];
        if (!whole->parts[i].is_missing)
            continue;
        if (item->label != NULL)
            buf_printf(text, "%s%s", separator, item->label);
        else
            buf_printf(text, "%s'%s'", separator, item->name);
        separator = ", ";
    }

    if (has_label)
        buf_str(text, ". If a line has a value in place of a name, store it with `enfilade secret import`");
    buf_str(text, ". `enfilade secret get NAME` says why a name is not found");
}
