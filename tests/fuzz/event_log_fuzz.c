/* event_log: checks that no event log makes the parser read outside it, or yields a name that is not printable. */
#include "common/evidence/event_log.h"
#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct bytes file, size_t digest_len, bool is_tdx)
{
    struct event_log log;
    uint8_t value[HASH512_LEN];
    if (event_log_read(file, digest_len, is_tdx, &log, NULL) != 0)
        return;
    for (size_t i = 0; i < log.count; i++) {
        const struct log_event *e = &log.events[i];
        char name[EVENT_LOG_TEXT_MAX];
        assert(e->index < (is_tdx ? 4 : EVENT_LOG_REGISTERS) && e->digest.len == digest_len);
        assert(e->data.len == 0 || (e->data.p >= file.p && e->data.p + e->data.len <= file.p + file.len));
        event_log_name(e, name);
        for (const char *c = name; *c != '\0'; c++)
            assert(*c >= ' ' && *c <= '~');
    }
    unsigned index = log.count > 0 ? log.events[0].index : 0;
    if (event_log_replay(&log, index, value) == 0)
        assert(event_log_yields(&log, index, BYTES(value, digest_len)));
    (void)event_log_yields(&log, 11, BYTES(value, digest_len));
    event_log_done(&log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(BYTES(data, size), 32, false);
    check(BYTES(data, size), 48, true);
    return 0;
}
