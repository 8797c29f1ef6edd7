/* policy_prefix: reads and writes a line like `# Policy mail serves the names mail/` with a star at its end. */
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "common/base/prefix.h"
#include "common/documents/secret_name.h"
#include <stdio.h>
#include <string.h>

#define HEAD_FORMAT "# Policy %s serves the names "

struct policy_prefix policy_prefix_read(struct bytes text, const char *policy_name)
{
    char head[sizeof(HEAD_FORMAT) + NAME_MAX_LEN];
    (void)snprintf(head, sizeof(head), HEAD_FORMAT, policy_name);
    const size_t head_len = strlen(head);

    struct policy_prefix found = {.is_claimed = false};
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

struct policy_prefix policy_prefix_of(const struct document *policy)
{
    if (policy == NULL)
        return (struct policy_prefix){.is_claimed = false};
    return policy_prefix_read(policy->text, policy->name);
}

bool policy_prefix_is_same(const struct document *a, const struct document *b)
{
    const struct policy_prefix x = policy_prefix_of(a), y = policy_prefix_of(b);
    return x.is_claimed == y.is_claimed && str_equal(x.text, y.text);
}

void policy_prefix_write(const char *policy_name, const char *prefix, struct buf *out)
{
    buf_printf(out, HEAD_FORMAT "%s*\n", policy_name, prefix);
}
