/* devices_fuzz: parses any table of devices. An accepted one must have as many rows as it reports, and each must fit in
 * a part. */
#include "common/documents/parts_build.h"
#include "orchestrator/admin/publish/device_table.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count_rows(struct bytes rows)
{
    size_t count = 0;
    for (const struct part_row *row; (row = part_row_next(PART_DEVICES, &rows)) != NULL; count++) {
        struct parts *parts = NULL;
        if (parts_build(PART_DEVICES, part_row_bytes(PART_DEVICES, row), &parts, NULL) != 0)
            abort();
        parts_unref(parts);
    }
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf rows;
    struct err err = {.code = 0};
    size_t count = 0;
    int rc = device_table_parse(BYTES(data, size), "table", true, &rows, &count, &err);
    if (rc == 0 ? count_rows(buf_view(&rows)) != count : rc != ERR_CONFIG)
        abort();
    buf_done(&rows);
    return 0;
}
