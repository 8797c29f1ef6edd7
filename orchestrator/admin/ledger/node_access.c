/* node_access: remembers which nodes are down, because each further attempt could take seconds. */
#include "orchestrator/admin/ledger/node_access.h"
#include "common/base/word_list.h"
#include "common/documents/login.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/control.h"
#include <stdlib.h>
#include <string.h>

static struct {
    struct remote *remote;
    const struct client_config *config;
    struct err *failures; /* indexed like config->nodes */
    bool was_refused;
} session;

const struct client_node *node_access_find(const struct client_config *c, const char *name)
{
    for (size_t i = 0; i < c->node_count; i++)
        if (str_equal(c->nodes[i].node, name))
            return &c->nodes[i];
    return NULL;
}

int node_access_open(struct loader *l, const struct cli_list *without, struct err *err)
{
    struct remote *r = l->remote;
    struct client_config *c = l->config;
    if (r == NULL)
        return 0;
    if (l->sync_error.code == ERR_REFUSED)
        return err_set(err, ERR_REFUSED, "%s", l->sync_error.text);

    const size_t most = c->node_count + r->count + 1;
    c->nodes = alloc_resize(c->nodes, most, sizeof(*c->nodes));
    session.failures = alloc_zeroed(most, sizeof(*session.failures));

    for (size_t i = 0; i < r->count; i++) {
        const char *name = r->nodes[i]->name;
        if (!r->nodes[i]->is_voter || node_access_find(c, name) != NULL ||
            word_list_has(without->at, without->count, name))
            continue;
        struct client_node *n = &c->nodes[c->node_count++];
        *n = (struct client_node){.control = NULL};
        memcpy(n->node, name, sizeof(n->node));
    }

    session.remote = r;
    session.config = c;
    return 0;
}

void node_access_close(void)
{
    free(session.failures);
    memset(&session, 0, sizeof(session));
}

bool node_access_is_connected(void)
{
    return session.remote != NULL;
}

bool node_access_exists(const struct client_node *n)
{
    return n->control != NULL || (session.remote != NULL && remote_find(session.remote, n->node) != NULL);
}

bool node_access_was_refused(void)
{
    return session.was_refused;
}

const uint8_t *node_access_owner(void)
{
    const struct remote *r = session.remote;
    uint64_t rights = 0;
    if (r == NULL)
        return NULL;

    for (size_t i = 0; i < r->count; i++)
        rights |= r->nodes[i]->rights;
    return (rights & (LOGIN_OWNER | LOGIN_AUDIT)) == LOGIN_OWNER ? r->key->signer.public : NULL;
}

void node_access_skip_failed(void)
{
    for (size_t i = 0; i < session.config->node_count; i++) {
        const struct remote_node *n = remote_find(session.remote, session.config->nodes[i].node);
        session.failures[i] = n != NULL && n->err.code != ERR_NOT_FOUND ? n->err : (struct err){0};
    }
}

int node_access_ask(const struct client_node *n, const struct message *question, enum message_type expected,
                    struct message **ret_answer, struct err *err)
{
    if (n->control != NULL)
        return control_ask(n->control, question, expected, ret_answer, err);
    if (!node_access_exists(n))
        return err_set(err, ERR_CONFIG, "no control socket of '%s' is configured", n->node);

    struct err *failure = &session.failures[n - session.config->nodes], why = *failure;
    int rc = why.code;
    if (rc == 0)
        rc = remote_ask(session.remote, remote_find(session.remote, n->node), question, expected, ret_answer, &why);

    if (rc == ERR_UNAVAILABLE || rc == ERR_DEADLINE)
        *failure = why;
    session.was_refused = session.was_refused || rc == ERR_REFUSED;
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

struct message *node_access_get(const struct client_node *n, enum message_type type, enum message_type expected,
                                struct err *err)
{
    struct message question = {.type = type}, *answer = NULL;
    return node_access_ask(n, &question, expected, &answer, err) == 0 ? answer : NULL;
}

struct message *node_access_documents(const struct client_node *n, struct msg_document_want *wants, size_t count)
{
    struct message question = {MESSAGE_GET_DOCUMENTS, .get_documents.wants = {wants, count}}, *answer = NULL;
    return node_access_ask(n, &question, MESSAGE_DOCUMENTS, &answer, NULL) == 0 ? answer : NULL;
}

int node_access_ask_denials(const void *node, const struct message *question, struct message **ret_answer,
                            struct err *err)
{
    return node_access_ask(node, question, MESSAGE_DENIALS, ret_answer, err);
}
