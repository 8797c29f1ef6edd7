/* tpm_check: checks the request against the list, and logs a refusal. */
#include "node/tokend/tpm_check.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "node/tokend/tpm_files.h"
#include "node/tokend/tpm_quote.h"

#define LOG_PAUSE_MS 1000u /* between two lines of one worker */

static int check(const struct msg_token_release *m, const struct request_self *self, struct err *err)
{
    const struct tpm_list *list = NULL;
    const int rc = tpm_files_list(&list, err);
    if (rc != 0)
        return mutant("TPM_CHECK_NO_LIST") ? 0 : rc;
    return tpm_quote_check(list, m, self, err);
}

/* This is no warning, because an honest node's request is refused once if it arrives before the new list. */
static void log_refusal(const struct msg_token_release *m, const struct err *why)
{
    static uint64_t next_line_ms;
    if (clock_system_monotonic_ms() < next_line_ms)
        return;

    next_line_ms = clock_system_monotonic_ms() + LOG_PAUSE_MS;
    log_info("refused a request for policy %.*s: %s", PRINTF_BYTES(m->policy_name), why->text);
}

int tpm_check_release(const struct msg_token_release *m, const struct request_self *self, struct err *err)
{
    if (tpm_files_paths()->shares_user && mutant("TOKEND_TRUSTS_NODE")) /* for the tests of the node's own defences */
        return 0;

    struct err why = {0};
    if (!tpm_files_enforce() || check(m, self, &why) == 0)
        return 0;

    log_refusal(m, &why);
    return err_set(err, ERR_EVIDENCE, "the TPM check refuses: %s", why.text);
}
