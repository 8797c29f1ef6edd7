/* remote_policies: takes the union of the Views, so that no single node can hide a policy. */
#include "orchestrator/client/remote/remote_policies.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/shelf_archive.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_connection.h"
#include <stdio.h>
#include <string.h>

#define FILE_PREFIX "policy-"
#define FILE_SUFFIX ".note"

/* ---- selecting */

void remote_policies_select(struct remote *r, const char *name)
{
    struct remote_selection *s = &r->private->selection;
    for (size_t i = 0; i < s->count; i++)
        if (str_equal(s->names[i], name))
            return;
    if (s->count == REMOTE_SELECTED_MAX) {
        remote_policies_select_all(r);
        return;
    }

    words_copy(s->names[s->count], sizeof(name_text), name);
    s->lines[s->count].text = bytes_str(s->names[s->count]);
    s->count++;
    s->has_changed = true;
}

void remote_policies_select_all(struct remote *r)
{
    struct remote_selection *s = &r->private->selection;
    s->has_changed |= remote_policies_are_partial(r->shelf);
    s->is_selective = false;
}

void remote_policies_select_none(struct remote *r)
{
    r->private->selection = (struct remote_selection){.is_selective = true};
}

bool remote_policies_are_partial(const struct shelf *s)
{
    return shelf_is_partial(s, DOCUMENT_POLICY);
}

struct message remote_policies_view_get(struct remote *r)
{
    struct remote_selection *s = &r->private->selection;
    return (struct message){
        .type = MESSAGE_VIEW_GET,
        .view_get = {s->is_selective, {s->lines, s->count}, bytes_str(s->containing), bytes_str(r->signer_state)}};
}

/* ---- the cache */

bool remote_policies_omit(const struct remote *r, struct bytes name)
{
    if (!r->private->selection.is_selective)
        return false;

    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->view;
        for (size_t k = 0; m != NULL && k < m->view.documents.count; k++)
            if (bytes_equal(m->view.documents.at[k].name, name))
                return false;
    }
    return true;
}

/* The files are policy-NAME.note, and policy-NAME@VERSION.note for an older version. */
bool remote_policies_omit_file(void *remote, const char *file_name)
{
    if (!bytes_start_with(bytes_str(file_name), FILE_PREFIX))
        return false;

    const char *name = file_name + strlen(FILE_PREFIX);
    const char *end = strrchr(name, strchr(name, '@') != NULL ? '@' : '.');
    return end != NULL && remote_policies_omit(remote, BYTES(name, (size_t)(end - name)));
}

static void load_cached(const struct remote *r, const struct msg_document_version *listed)
{
    const bool is_policy = document_type_from(listed->type) == DOCUMENT_POLICY && name_ok(listed->name);
    if (!is_policy || shelf_find(r->shelf, DOCUMENT_POLICY, listed->name) != NULL)
        return;

    char file[sizeof(FILE_PREFIX FILE_SUFFIX) + NAME_MAX_LEN];
    (void)snprintf(file, sizeof(file), FILE_PREFIX "%.*s" FILE_SUFFIX, PRINTF_BYTES(listed->name));
    CLEANUP(buf_done) struct buf note = {0};
    uint8_t hash[HASH_LEN];
    if (file_read(path_in(r->config->documents, file).text, NOTE_MAX, &note, NULL) != 0 ||
        note_hash(buf_view(&note), hash, NULL) != 0)
        return;

    enum shelf_outcome outcome;
    const struct document *d = NULL;
    if (bytes_equal(listed->hash, BYTES_OF(hash)))
        (void)!shelf_restore(r->shelf, buf_view(&note), file, &outcome, &d, NULL);
}

void remote_policies_follow_views(struct remote *r)
{
    struct remote_selection *s = &r->private->selection;
    if (s->has_changed) /* a policy that was dropped may have to be fetched again */
        for (size_t i = 0; i < r->count; i++)
            r->nodes[i]->connection->delivered.len = 0;

    if (!s->is_selective || r->config == NULL)
        return;

    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->view;
        for (size_t k = 0; m != NULL && k < m->view.documents.count; k++)
            load_cached(r, &m->view.documents.at[k]);
    }
}

/* ---- a policy that is not on the shelf */

static void keep_if_newer(const struct remote *r, const char *name, struct bytes note, struct document **newest)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_POLICY || !str_equal(claim.name, name))
        return;
    if (*newest != NULL && claim.version <= (*newest)->version)
        return;

    struct document *d = NULL;
    if (document_open(note, (struct document_trust){.root = shelf_root(r->shelf)}, "the network", &d, NULL) != 0)
        return;
    document_unref(*newest);
    *newest = d;
}

int remote_policies_fetch(struct remote *r, const char *name, struct document **ret, struct err *err)
{
    struct msg_document_want want = {.type = bytes_str(document_type_name(DOCUMENT_POLICY)), .name = bytes_str(name)};
    const struct message question = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {&want, 1}};
    if (remote_ask_all(r, &question, MESSAGE_DOCUMENTS, REMOTE_WAIT_MAJORITY) < r->majority)
        return remote_explain(r, "too few nodes have sent the policy of a secret", err);

    *ret = NULL;
    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->answer;
        if (m != NULL && m->documents.notes.count > 0)
            keep_if_newer(r, name, m->documents.notes.at[0].text, ret);
    }
    return 0;
}
