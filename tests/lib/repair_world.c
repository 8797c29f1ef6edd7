/* repair_world: replaces visit_world's policy, envelope and token. */
#include "tests/lib/repair_world.h"
#include "node/token/repair.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void on_idle(uv_idle_t *idle)
{
    struct repair_world *w = idle->data;
    const struct message m = {.type = MESSAGE_TOKEN_REPAIRED, .token_repaired.consent_ms = NETWORK_ISSUED_MS};
    (void)uv_idle_stop(idle);
    w->done(w->arg, &m, &(struct err){.code = 0});
}

static int on_ask(struct token *t, struct message *m, unsigned deadline_ms, token_done done, void *arg)
{
    struct repair_world *w = t->self;
    (void)deadline_ms;
    const bool lists_consents = m->token_repair.step == TOKEN_ACTION_CONSENTS;
    assert(m->type == MESSAGE_TOKEN_REPAIR && (lists_consents || bytes_is(m->token_repair.successor.node, "n3")));
    if (m->token_repair.is_query == 0 && !lists_consents) {
        w->transfer_count++;
        w->visit.log.monotonic_ms += w->work_ms;
    }
    w->done = done;
    w->arg = arg;
    (void)uv_idle_start(&w->idle, on_idle);
    return 0;
}

static char *replace(char *text, const char *from, const char *to)
{
    char *result = network_replace(text, from, to);
    free(text);
    return result;
}

static void offer_documents(struct repair_world *w)
{
    struct visit_world *v = &w->visit;

    uint8_t hash[HASH_LEN];
    char *policy = replace(network_replace(v->policy_text, "\nstages:\n", "\nrepair: allowed\nstages:\n"),
                           "\nversion: 1\n", "\nversion: 2\n");
    char *envelope =
        replace(network_replace(v->envelope_text, "node: n3", "node: gone"), "\ngeneration: 1\n", "\ngeneration: 2\n");
    sha256(bytes_str(policy), hash);
    visit_world_status(v, "revocations:", "# network-level: 6\n");
    visit_world_offer(v, policy, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    visit_world_offer(v, envelope, KEY_BIT(KEY_OWNER));
    sha256(bytes_str(envelope), w->envelope_hash);
    free(policy);
    free(envelope);

    /* These two documents are changed in place, which is shorter than signing their next versions. */
    struct status *status = &shelf_find(v->node.shelf, DOCUMENT_STATUS, BYTES_NONE)->status;
    for (size_t i = 0; i < status->document_count; i++)
        if (status->documents[i].type == DOCUMENT_POLICY) {
            status->documents[i].version = 2;
            memcpy(status->documents[i].hash, hash, HASH_LEN);
        }
    shelf_find(v->node.shelf, DOCUMENT_ROSTER, BYTES_NONE)->roster.nodes[0].log = v->log.key;
}

void repair_world_open(struct repair_world *w)
{
    memset(w, 0, sizeof(*w));
    visit_world_open(&w->visit, NULL);
    offer_documents(w);
    w->visit.token = (struct token){.ask = on_ask, .self = w};
    (void)uv_idle_init(&w->visit.log.loop, &w->idle);
    w->idle.data = w;
}

void repair_world_close(struct repair_world *w)
{
    uv_close((uv_handle_t *)&w->idle, NULL);
    visit_world_close(&w->visit);
    message_free(w->answer);
    message_free(w->agreed);
}

static void keep(const struct message *m, struct message **ret)
{
    struct buf wire;
    struct err err = {.code = 0};
    buf_init(&wire, message_max(m->type));
    message_free(*ret);
    if (message_pack(m, &wire, &err) != 0 || message_unpack(m->type, buf_view(&wire), ret, &err) != 0)
        abort();
    buf_done(&wire);
}

static void on_reply(void *arg, const struct message *answer, const struct err *err)
{
    struct repair_world *w = arg;
    assert(answer != NULL && err == NULL);
    w->answer_count++;
    keep(answer, &w->answer);
    if (answer->repair_answer.proof.entry.len > 0)
        keep(answer, &w->agreed);
}

int repair_world_start(struct repair_world *w, unsigned rights, const struct msg_repair_ask *ask)
{
    return repair_request_start(&w->visit.visits, &w->visit.log.loop, &(struct caller){.rights = rights}, ask, on_reply,
                                w);
}

int repair_world_ask(struct repair_world *w, unsigned rights, const struct msg_repair_ask *ask)
{
    const size_t before = w->answer_count;
    TRY(repair_world_start(w, rights, ask));
    world_until_count(&w->visit.log, &w->answer_count, before + 1);
    world_run_some(&w->visit.log, 1);
    assert(w->answer_count == before + 1);
    return 0;
}
