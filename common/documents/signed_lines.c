/* signed_lines: says which types of document have each comment. */
#include "common/documents/signed_lines.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"

static const struct {
    const char *start, *type;
} lines[] = {
    {FOUNDING_LINE, "root/v1"},
    {AUDITOR_LINE, "root/v1"},
    {OWNER_LINE, "root/v1"},
    {ENROLLED_KEYS_LINE, "root/v1"},
    {TEAM_LINE, "root/v1"},
    {SSHSIG_LINE, "root/v1"},
    {HARDWARE_LINE, "root/v1"},
    {RESETS_LINE, "root/v1"},
    {RESETS_LINE, "status/v1"},
    {ROSTER_MLKEM_LINE, "roster/v1"},
    {ROSTER_NEXT_KEYS_LINE, "roster/v1"},
    {ROSTER_ATTESTATION_LINE, "roster/v1"},
    {ROSTER_FORMER_LINE, "roster/v1"},
    {ROSTER_SUCCESSOR_LINE, "roster/v1"},
    {PARTS_LINE, "inventory/v1"},
    {PARTS_LINE, "status/v1"},
    {STATUS_LEVEL_LINE, "status/v1"},
    {REVOKED_LINE, "status/v1"},
    {POLICY_END_MARK, "policy/v1"},
    {POLICY_PREFIX_LINE, "policy/v1"},
    {SHARED_SALTS_LINE, "envelope/v1"},
    {IMPORTED_LINE, "envelope/v1"},
    {SECRET_NAME_LINE, "envelope/v1"},
    {ENVELOPE_BOUND_LINE, "envelope/v1"},
    {WAS_CLASSICAL_LINE, "envelope/v1"},
    {RECOVERY_NEED_LINE, "envelope/v1"},
    {RECOVERY_SHARE_LINE, "envelope/v1"},
    {ENVELOPE_ORIGIN_LINE, "envelope/v1"},
    {BRIDGE_KEY_LINE, "envelope/v1"},
    {SIGNED_BY_LINE, "envelope/v1"},
    {SIGNED_BY_LINE, "record/v1"},
    {CHAIN_SPREAD_LINE, "chain/v1"},
};

static bool has_comment(struct bytes line, const char *start)
{
    if (str_equal(start, POLICY_END_MARK))
        return bytes_start_with(line, "expires:") && bytes_contain(line, start);

    /* People begin their own comments with that word too. */
    if (str_equal(start, POLICY_PREFIX_LINE) && !bytes_contain(line, " the names "))
        return false;
    return bytes_start_with(line, start);
}

size_t signed_lines_find(struct bytes text, struct bytes type)
{
    struct cursor c = {text};
    struct bytes line;
    for (size_t number = 1; cursor_line(&c, &line) == 0; number++)
        for (size_t i = 0; i < COUNT_OF(lines); i++)
            if (bytes_is(type, lines[i].type) && has_comment(line, lines[i].start))
                return number;
    return 0;
}
