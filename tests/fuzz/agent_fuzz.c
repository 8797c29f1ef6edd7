/* agent_fuzz: the agent accepts only a valid name, its client only a length that fits, and no text breaks a line. */
#include "common/base/secret.h"
#include "common/base/yaml.h"
#include "orchestrator/cli/agent/agent_protocol.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The result must not depend on how the bytes arrive. */
static void try_request(struct bytes data)
{
    char name[SECRET_NAME_MAX + 1] = "";
    size_t len = data.len < AGENT_PROTOCOL_REQUEST_MAX ? data.len : AGENT_PROTOCOL_REQUEST_MAX;
    int whole = agent_protocol_request(BYTES(data.p, len), true, name, NULL), in_parts = ENF_PENDING;
    if (whole == ENF_PENDING)
        abort();
    if (whole == 0 && (!(secret_name_is_valid(name) || name_ok(bytes_str(name))) ||
                       memcmp(name, data.p, strlen(name)) != 0 || data.p[strlen(name)] != '\n'))
        abort();
    for (size_t i = 0; i <= len && in_parts == ENF_PENDING; i++)
        in_parts = agent_protocol_request(BYTES(data.p, i), i == len, name, NULL);
    if (in_parts != whole)
        abort();
}

static void try_answer(struct bytes data)
{
    struct err err = {0};
    size_t len = 0;
    int rc = agent_protocol_answer(data, &len, &err);
    if (rc == 0 ? len == 0 || len > SECRET_MAX || memcmp(data.p, "ok ", 3) != 0 : rc > 0 || err.code != rc)
        abort();
}

static void try_refusal(const char *why)
{
    struct buf line;
    size_t len = 0;
    agent_protocol_refusal(ERR_POLICY, why, &line);
    if (!buf_ok(&line) || agent_protocol_answer(buf_view(&line), &len, &(struct err){0}) != ERR_POLICY)
        abort();
    buf_done(&line);
}

static void try_reader(const char *address, const char *mark, bool has_id)
{
    struct bytes name = agent_protocol_reader(address, mark, has_id);
    if (name.len > 0 && (name.len > strlen(address) || memchr(name.p, '/', name.len) != NULL))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[ERR_TEXT_MAX] = "";
    if (size > 0)
        memcpy(text, data, size < sizeof(text) ? size : sizeof(text) - 1);
    try_request(BYTES(data, size));
    try_answer(BYTES(data, size));
    try_refusal(text);
    try_reader(text, "/unit/", true);
    try_reader(text, "/cryptsetup/", false);
    return 0;
}
