/* tpm_check: applies the table of its header. */
#include "node/tokend/tpm_check.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "node/tokend/approval_verify.h"
#include "node/tokend/tpm_files.h"
#include "node/tokend/tpm_quote.h"

#define LOG_PAUSE_MS 1000u /* between two lines of one worker */

static int judge(const struct msg_token_release *m, const struct request_self *self, struct err *err)
{
    const struct tpm_list *list = NULL;
    const int rc = tpm_files_list(&list, err);
    if (rc != 0)
        return mutant("TPM_CHECK_NO_LIST") ? 0 : rc;
    struct approval_facts facts = {.rules = list->rules, .now_ms = clock_system_now_ms()};
    TRY(tpm_quote_check(list, m, self, &facts.workload, err));
    struct release r;
    TRY(request_check(m, self, &r, err));
    TRY(approval_verify(&facts, m, &r, err));

    if (tpm_list_find(list, m->policy_name).kind == TPM_LIST_CHECKED)
        tpm_files_note_use(m->policy_name);
    return 0;
}

static void count(const struct msg_token_release *m, bool enforces, const struct err *why)
{
    static uint64_t next_line_ms;
    tpm_files_count_disagreement();
    if (clock_system_monotonic_ms() < next_line_ms)
        return;

    next_line_ms = clock_system_monotonic_ms() + LOG_PAUSE_MS;
    log_warn("the TPM check disagrees with the node, and %s a request for policy %.*s: %s",
             enforces ? "refuses" : "would refuse", PRINTF_BYTES(m->policy_name), why->text);
}

int tpm_check_release(const struct msg_token_release *m, const struct request_self *self, struct err *err)
{
    struct err why = {0};
    const uint64_t attempt = m->quote.attempt;
    const bool is_asked = attempt == TPM_ATTEMPT_FIRST || attempt == TPM_ATTEMPT_LAST;
    const bool enforces = tpm_files_enforce() && (is_asked || !mutant("TPM_CHECK_ATTEMPT"));
    if (!enforces && !is_asked)
        return 0;

    const int rc = judge(m, self, &why);
    if (rc == 0 || (rc == ERR_NOT_FOUND && !enforces))
        return 0;

    if (attempt != TPM_ATTEMPT_FIRST && attempt != TPM_ATTEMPT_UNLISTED)
        count(m, enforces, &why);
    if (!enforces && attempt == TPM_ATTEMPT_LAST)
        return 0;

    if (attempt == TPM_ATTEMPT_NONE)
        return err_set(
            err, ERR_UNAVAILABLE,
            "the TPM check refuses: %s. Run the same release of enfilade-node as of tokend, and restart both",
            why.text);
    return err_set(err, ERR_EVIDENCE, "the TPM check refuses: %s", why.text);
}
