/* attestation_source: looks in the named files, then in the directories, and then asks the nodes. */
#include "orchestrator/admin/join/attestation_source.h"
#include "common/base/cleanup.h"
#include <stdio.h>
#include <string.h>

#define ROOTS_MAX ((size_t)2 * SHELF_POLICIES_MAX * POLICY_HSM_ROOTS_MAX * HASH_LEN) /* bytes */

static int find_in_files(const struct cli_list *files, const struct roster_node *node, struct buf *text,
                         struct err *err)
{
    if (files == NULL)
        return 0;

    for (size_t i = 0; i < files->count && !roster_attestation_is(node, buf_view(text)); i++) {
        buf_done(text);
        TRY(file_read(files->at[i], ROSTER_ATTESTATION_MAX, text, err));
    }
    return 0;
}

static bool find_in_directory(const char *directory, const struct roster_node *node, struct buf *text)
{
    buf_done(text);
    return directory != NULL && roster_attestation_load(directory, node, text, NULL) == 0;
}

static bool ask(struct remote *r, struct remote_node *holder, const struct roster_node *node, struct buf *text)
{
    struct msg_document_want want = {.type = bytes_str(ROSTER_ATTESTATION_WANT),
                                     .hash = BYTES_OF(node->attestation.hash)};
    const struct message question = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {.at = &want, .count = 1}};
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    bool is_down = holder->view == NULL && holder->err.code != 0;

    buf_done(text);
    buf_init(text, ROSTER_ATTESTATION_MAX);
    if (!is_down && remote_ask(r, holder, &question, MESSAGE_DOCUMENTS, &answer, NULL) == 0 &&
        answer->documents.notes.count == 1)
        buf_put(text, answer->documents.notes.at[0].text);
    return roster_attestation_is(node, buf_view(text));
}

static bool fetch(struct remote *r, const struct roster_node *node, struct buf *text)
{
    struct remote_node *own = remote_find(r, node->name);
    if (own != NULL && ask(r, own, node, text))
        return true;

    for (size_t i = 0; i < r->count; i++) {
        bool is_config_server = (r->nodes[i]->roles & NODE_CONFIG) != 0 && r->nodes[i]->is_voter;
        if (is_config_server && ask(r, r->nodes[i], node, text))
            return true;
    }
    return false;
}

int attestation_source_find(const struct attestation_source *s, const struct roster_node *node, struct buf *ret_text,
                            struct err *err)
{
    const char *documents = s->config != NULL ? s->config->documents : NULL;
    const char *state = s->config != NULL ? s->config->state : NULL;
    *ret_text = (struct buf){0};

    TRY(find_in_files(s->files, node, ret_text, err));
    if (roster_attestation_is(node, buf_view(ret_text)) || find_in_directory(documents, node, ret_text) ||
        find_in_directory(state, node, ret_text))
        return 0;

    if (s->remote == NULL || !fetch(s->remote, node, ret_text))
        return err_set(err, ERR_DOCUMENTS,
                       "the key attestation of %s is not here%s: get it with `enfilade attestation list --out DIR` "
                       "while that node is up, or from its operator",
                       node->name, s->remote != NULL ? ", and no node sent it" : "");

    const char *cache = s->config != NULL && s->config->is_connected ? documents : state;
    if (cache != NULL) /* after a failure it is fetched again */
        (void)!roster_attestation_save(cache, buf_view(ret_text), NULL);
    return 0;
}

int attestation_source_verify(const struct attestation_source *s, const struct roster_node *node, struct bytes roots,
                              struct key_statement *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    TRY(attestation_source_find(s, node, &text, err));
    return key_attestation_verify(buf_view(&text), node, roots, ret, err);
}

static int verify_member(void *arg, const struct policy *policy, const struct roster_node *node, bool is_required,
                         struct err *err)
{
    struct attestation_source *s = arg;
    struct key_statement statement;
    struct err why = {0};
    int rc = attestation_source_verify(s, node, policy->hsm_roots, &statement, &why);
    if (rc == 0)
        return 0;

    /* A false attestation is always an error. A missing one, or one from an unknown root, only if the policy requires
     * it. */
    if (is_required || (rc != ERR_DOCUMENTS && rc != ERR_POLICY))
        return err_set(err, rc, "%s", why.text);

    if (!s->has_warned)
        (void)fprintf(stderr, "enfilade: warning: a member's HSM was not verified, which the policy allows: %s\n",
                      why.text);
    s->has_warned = true;
    return 0;
}

struct seal_verifier attestation_source_verifier(struct attestation_source *s)
{
    return (struct seal_verifier){verify_member, s};
}

struct collecting {
    const struct shelf *shelf;
    struct buf *roots;
};

static void add_roots(void *arg, struct document *d)
{
    const struct collecting *c = arg;
    if (d->type == DOCUMENT_POLICY && d == shelf_find(c->shelf, DOCUMENT_POLICY, bytes_str(d->name)))
        buf_put(c->roots, d->policy.hsm_roots);
}

void attestation_source_roots(const struct shelf *shelf, struct buf *ret_roots)
{
    buf_init(ret_roots, ROOTS_MAX);
    shelf_each(shelf, add_roots, &(struct collecting){shelf, ret_roots});
}
