/* policy_prefix: reads and writes a line like `# Policy mail serves the names mail/` with a star at its end. */
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "common/base/prefix.h"
#include "common/documents/secret_name.h"
#include <stdio.h>
#include <string.h>

#define HEAD_FORMAT "# Policy %s %s the names "

static const char *verb_of(const struct policy_prefix *claim)
{
    if (claim->is_old)
        return "used to serve";
    return claim->is_further ? "also serves" : "serves";
}

/* `found` says which verb the line must have. */
static struct policy_prefix read_line(struct bytes text, const char *policy_name, struct policy_prefix found)
{
    char head[sizeof(HEAD_FORMAT) + NAME_MAX_LEN + 16];
    (void)snprintf(head, sizeof(head), HEAD_FORMAT, policy_name, verb_of(&found));
    const size_t head_len = strlen(head);

    struct bytes line;
    for (struct cursor c = {text}; cursor_line(&c, &line) == 0;) {
        if (!bytes_start_with(line, head) || line.p[line.len - 1] != '*' || line.len - head_len > sizeof(found.text))
            continue;

        WORDS_COPY_BYTES(found.text, BYTES(line.p + head_len, line.len - head_len - 1));
        found.is_claimed = secret_name_is_prefix(found.text);
        if (found.is_claimed)
            return found;
    }
    return (struct policy_prefix){.is_claimed = false};
}

struct policy_prefix policy_prefix_read(struct bytes text, const char *policy_name)
{
    struct policy_prefix claim = read_line(text, policy_name, (struct policy_prefix){});
    if (!claim.is_claimed)
        claim = read_line(text, policy_name, (struct policy_prefix){.is_old = true});
    if (!claim.is_claimed)
        claim = read_line(text, policy_name, (struct policy_prefix){.is_further = true});
    return claim;
}

struct policy_prefix policy_prefix_of(const struct document *policy)
{
    if (policy == NULL)
        return (struct policy_prefix){.is_claimed = false};
    return policy_prefix_read(policy->text, policy->name);
}

struct policy_prefix policy_prefix_claim(const char *prefix)
{
    struct policy_prefix claim = {.is_claimed = true};
    WORDS_COPY(claim.text, prefix);
    return claim;
}

bool policy_prefix_is_own(const struct policy_prefix *claim)
{
    return claim->is_claimed && !claim->is_old && !claim->is_further;
}

bool policy_prefix_is_same(const struct document *a, const struct document *b)
{
    const struct policy_prefix x = policy_prefix_of(a), y = policy_prefix_of(b);
    return x.is_claimed == y.is_claimed && str_equal(verb_of(&x), verb_of(&y)) && str_equal(x.text, y.text);
}

void policy_prefix_write(const char *policy_name, const struct policy_prefix *claim, struct buf *out)
{
    buf_printf(out, HEAD_FORMAT "%s*\n", policy_name, verb_of(claim), claim->text);
}
