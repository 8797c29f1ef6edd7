/* agent_protocol: every line is checked for its length and characters before it is used as a string. */
#include "orchestrator/cli/agent/agent_protocol.h"
#include "common/base/prefix.h"
#include "common/base/secret.h"
#include "common/base/yaml.h"
#include <string.h>

static bool copy_printable(struct bytes text, char *ret, size_t size)
{
    if (text.len >= size)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] < ' ' || text.p[i] > '~')
            return false;
        ret[i] = (char)text.p[i];
    }
    ret[text.len] = '\0';
    return true;
}

int agent_protocol_request(struct bytes received, bool has_ended, char ret_name[SECRET_NAME_MAX + 1], struct err *err)
{
    struct cursor c = {received};
    struct bytes line;
    bool is_complete = cursor_line(&c, &line) == 0;
    if (!is_complete && !has_ended && received.len < AGENT_PROTOCOL_REQUEST_MAX)
        return ENF_PENDING;

    if (!is_complete || !copy_printable(line, ret_name, SECRET_NAME_MAX + 1) ||
        !(secret_name_is_valid(ret_name) || name_ok(line)))
        return err_set(err, ERR_USAGE, "send the name of a secret, and a newline");
    return 0;
}

void agent_protocol_refusal(int code, const char *why, struct buf *ret_line)
{
    buf_init(ret_line, AGENT_PROTOCOL_LINE_MAX);
    buf_printf(ret_line, "error %u ", err_wire(code));
    buf_printable(ret_line, bytes_str(why));
    buf_u8(ret_line, '\n');
}

int agent_protocol_answer(struct bytes line, size_t *ret_len, struct err *err)
{
    char words[AGENT_PROTOCOL_LINE_MAX] = "";
    uint64_t number;
    if (line.len == 0 || line.p[line.len - 1] != '\n' ||
        !copy_printable(BYTES(line.p, line.len - 1), words, sizeof(words)))
        return err_set(err, ERR_FORMAT, "the agent's answer is malformed");

    char *text = strncmp(words, "error ", 6) == 0 ? strchr(words + 6, ' ') : NULL;
    if (text != NULL) {
        *text++ = '\0';
        TRY(text_u64(words + 6, "the agent's error", 1, UINT16_MAX, &number, err));
        return err_set(err, err_from_wire((unsigned)number), "%s", text);
    }

    if (strncmp(words, "ok ", 3) != 0)
        return err_set(err, ERR_FORMAT, "the agent's answer is malformed");
    TRY(text_u64(words + 3, "the agent's length", 1, (uint64_t)SECRET_MAX, &number, err));
    *ret_len = (size_t)number;
    return 0;
}

struct bytes agent_protocol_reader(const char *address, const char *mark, bool has_id)
{
    const char *at = strchr(address, '/');
    if (at == NULL || !str_starts_with(at, mark))
        return BYTES_NONE;

    const char *name = at + strlen(mark);
    size_t len = strcspn(name, "/");
    return !has_id || name[len] == '/' ? BYTES(name, len) : BYTES_NONE;
}
