/* recovery_fuzz: requests, contributions, and the recovery lines of an envelope. */
#include "orchestrator/admin/commands/secret/recover/contribution.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_shares(const struct envelope *e)
{
    if (e->recovery.count > RECOVERY_KEYS_MAX || e->recovery.need > e->recovery.count ||
        (e->recovery.need == 0 && e->recovery.count > 0))
        abort();
    for (size_t i = 0; i < e->recovery.count; i++)
        if (recovery_find_share(e, e->recovery.shares[i].key) != (int)i ||
            (e->recovery.shares[i].mlkem_ciphertext.len > 0) != e->is_hybrid)
            abort();
}

static int check_envelope(void *arg, const struct requested_envelope *e, struct err *err)
{
    (void)arg;
    (void)err;
    check_shares(&e->document->envelope);
    return 0;
}

/* A request has one spelling, so no two texts with different fingerprints mean the same. */
static void try_request(struct bytes text)
{
    struct recovery_request r;
    struct buf again;
    if (recovery_request_parse(text, &r, NULL) != 0)
        return;
    buf_init(&again, RECOVERY_REQUEST_MAX);
    recovery_request_write(&r, &again);
    if (!bytes_equal(buf_view(&again), text))
        abort();
    buf_done(&again);
    (void)!recovery_request_each(&r, check_envelope, NULL, &(struct err){0});
}

/* The request's hash is zero. */
static void try_contribution(struct bytes text, size_t mlkem_len)
{
    const struct recovery_request r = {.count = 2, .mlkem_len = mlkem_len};
    struct contribution c;
    uint8_t wrapped[RECOVERY_SEALED_LEN];
    if (contribution_parse(text, &r, &c, NULL) != 0)
        return;
    for (size_t i = 0; i < r.count; i++)
        (void)contribution_next(&c, wrapped);
    if (!bytes_is(c.shares.left, "end: recovery-contribution\n") || (c.ciphertext.len > 0) != (mlkem_len > 0))
        abort();
}

/* What is read is written and read again. */
static void try_lines(struct bytes text, bool is_hybrid)
{
    struct arena memory = {0};
    struct err err = {0};
    struct envelope first = {.is_hybrid = is_hybrid}, second = first;
    struct reader r = {.text = text, .source = "input", .err = &err, .memory = &memory};
    struct buf lines;
    buf_init(&lines, DOCUMENT_MAX);
    if (recovery_read_lines(&r, &first) == 0) {
        check_shares(&first);
        recovery_write_lines(&first, &lines);
        r.text = buf_view(&lines);
        if (recovery_read_lines(&r, &second) != 0 || second.recovery.count != first.recovery.count ||
            second.recovery.need != first.recovery.need)
            abort();
    }
    buf_done(&lines);
    arena_done(&memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes text = BYTES(data, size);
    struct document *policy = NULL;
    try_request(text);
    try_contribution(text, 0);
    try_contribution(text, MLKEM_PUBLIC_LEN);
    try_lines(text, false);
    try_lines(text, true);
    if (document_parse(text, "input", &policy, &(struct err){0}) == 0 && policy->type == DOCUMENT_POLICY &&
        policy->policy.recovery.need > policy->policy.recovery.count)
        abort();
    document_unref(policy);
    return 0;
}
