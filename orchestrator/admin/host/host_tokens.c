/* host_tokens: runs enfilade-tokend as its own user, and reads what it prints. */
#include "orchestrator/admin/host/host_tokens.h"
#include "common/base/cleanup.h"
#include "common/base/io.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/cli/json.h"
#include "proto/key_places.h"
#include <errno.h>
#include <unistd.h>

static int read_answer(void *answer, int fd, struct err *err)
{
    if (io_read_all(fd, answer) == ERR_IO)
        return err_errno(err, ERR_IO, "the output of enfilade-tokend");
    return buf_ok(answer) ? 0 : err_set(err, ERR_TOO_LONG, "the output of enfilade-tokend is too long");
}

static int ask(const struct host *h, const char *verb, const char *option, struct buf *ret, struct err *err)
{
    char program[CLI_PROGRAM_MAX];
    const struct path config = path_in(h->etc.text, "tokend.yaml");
    const struct user_command c = {
        .words = {cli_program("enfilade-tokend", program), verb, "--config", config.text, option}};

    buf_init(ret, KEY_PLACES_MAX);
    return user_run_reading(&h->token_user, &c, read_answer, ret, err);
}

int host_tokens_list(const struct host *h, struct buf *ret_places, struct err *err)
{
    return ask(h, "list", "--fingerprints", ret_places, err);
}

void host_tokens_successors(const struct host *h, struct buf *ret)
{
    CLEANUP(buf_done) struct buf answer = {0};
    struct json_value *all = NULL;
    buf_init(ret, KEY_PLACES_MAX);
    if (ask(h, "consent", "--json", &answer, &(struct err){0}) != 0)
        return;
    if (json_parse(buf_view(&answer), "enfilade-tokend", &all, &(struct err){0}) != 0)
        return;

    const struct json_value *consents = json_get(all, "consents");
    for (size_t i = 0; json_at(consents, i) != NULL; i++) {
        if (!bytes_is(json_view(json_get(json_at(consents, i), "state")), "valid"))
            continue;

        struct bytes party = json_view(json_get(json_at(consents, i), "successor"));
        buf_printable(ret, bytes_take_until(&party, '='));
        buf_str(ret, "\n");
    }
    json_release(all);
}

int host_tokens_add_log_token(const struct host *h, struct err *err)
{
    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));
    if (token.log_token[0] != '\0')
        return 0;

    CLEANUP(buf_done) struct buf answer = {0};
    TRY(host_keys_prepare(h, err));
    TRY(ask(h, "ed25519", NULL, &answer, err));
    if (!bytes_is(buf_view(&answer), "no\n"))
        return 0;

    if (!host_has(h, HOST_CONFIG_SOFTHSM))
        return err_set(err, ERR_CONFIG, "this HSM lacks Ed25519, so the log's keys need SoftHSM: install softhsm2");
    node_command_progress(h->command, "adding a SoftHSM token for the keys log and mirror of %s", h->name);
    return host_config_add_log_token(h, &token, err);
}
