/* backup_list_fuzz: whatever a file or a list holds, its entries survive being written and parsed again. */
#include "orchestrator/admin/loader/backup_list.h"
#include <stdlib.h>
#include <string.h>

#define TEXT_MAX ((size_t)1 << 24)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Gives the entries a valid head and checksum, and returns how many of them a parser finds. */
static size_t count_entries(struct bytes entries, struct buf *ret_again)
{
    struct buf text;
    buf_init(&text, TEXT_MAX);
    backup_list_write(&(struct backup_list){.saved_ms = 1000, .entries = {entries}}, &text);

    size_t count = 0;
    struct backup_list list;
    if (backup_list_parse(buf_view(&text), &list) == 0) {
        for (struct backup_entry e; backup_list_next(&list, &e); count++)
            backup_entry_write(&e, ret_again);
        if (list.entries.left.len > 0)
            abort();
    }
    buf_done(&text);
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)!backup_list_parse(BYTES(data, size), &(struct backup_list){.saved_ms = 0});

    struct buf first, second;
    buf_init(&first, TEXT_MAX);
    buf_init(&second, TEXT_MAX);
    const size_t count = count_entries(BYTES(data, size), &first);

    struct backup_entry described = {.path = "file", .type = "envelope"};
    backup_entry_describe(&described, BYTES(data, size));
    backup_entry_write(&described, &first);
    if (count_entries(buf_view(&first), &second) != count + 1 || !bytes_equal(buf_view(&first), buf_view(&second)))
        abort();

    buf_done(&first);
    buf_done(&second);
    return 0;
}
