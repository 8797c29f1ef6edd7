/* tpm_check: verifies the quote before the chain is parsed, and the approvals afterwards. */
#include "node/tokend/tpm_check.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "node/tokend/approval_verify.h"
#include "node/tokend/tpm_files.h"
#include "node/tokend/tpm_quote.h"

#define LOG_PAUSE_MS 1000u /* between two lines of one worker */

/* This is no warning, because an honest node's request is refused once if it arrives before the new list. */
static int refuse(const struct msg_token_release *m, const char *check, const struct err *why, struct err *err)
{
    static uint64_t next_line_ms;
    if (clock_system_monotonic_ms() >= next_line_ms) {
        next_line_ms = clock_system_monotonic_ms() + LOG_PAUSE_MS;
        log_info("refused a request for policy %.*s: %s", PRINTF_BYTES(m->policy_name), why->text);
    }
    return err_set(err, ERR_EVIDENCE, "the %s refuses: %s", check, why->text);
}

static int check_quote(const struct msg_token_release *m, const struct request_self *self, struct approval_facts *ret,
                       struct err *err)
{
    const struct tpm_list *list = NULL;
    const int rc = tpm_files_list(&list, err);
    if (rc != 0)
        return mutant("TPM_CHECK_NO_LIST") ? 0 : rc;

    ret->rules = list->rules;
    return tpm_quote_check(list, m, self, &ret->workload, err);
}

int tpm_check_release(const struct msg_token_release *m, const struct request_self *self, struct release *ret,
                      struct err *err)
{
    /* The mutant is for the tests of the node's own defences. */
    if (!tpm_files_enforce() || (tpm_files_paths()->shares_user && mutant("TOKEND_TRUSTS_NODE")))
        return request_check(m, self, ret, err);

    struct err why = {0};
    struct approval_facts facts = {.now_ms = clock_system_now_ms()};
    if (check_quote(m, self, &facts, &why) != 0)
        return refuse(m, "TPM check", &why, err);

    TRY(request_check(m, self, ret, err));
    if (approval_verify(&facts, m, ret, &why) != 0)
        return refuse(m, "check of approvals", &why, err);
    return 0;
}
