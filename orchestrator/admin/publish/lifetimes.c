/* lifetimes: reads the lifetime that a user has chosen. */
#include "orchestrator/admin/publish/lifetimes.h"
#include "common/base/moment.h"
#include "orchestrator/cli/cli.h"

int lifetimes_parse_span(const char *text, uint64_t *ret_ms, struct err *err)
{
    TRY(moment_refuse_months(text, "--expires", err));
    return cli_span(text, "expires", ret_ms, err);
}

int lifetimes_parse(const char *text, uint64_t *ret_ms, struct err *err)
{
    uint64_t ms = LIFETIME_ENDLESS;
    if (!str_equal(text, "never"))
        TRY(lifetimes_parse_span(text, &ms, err));

    *ret_ms = ms == LIFETIME_OLD_NETWORK_MS || ms == LIFETIME_OLD_SECRET_MS ? ms + 1000 : ms;
    return 0;
}
