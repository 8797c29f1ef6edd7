/* merge: takes over the lines that count, one by one. */
#include "common/documents/merge.h"
#include "common/documents/objection.h"
#include <string.h>

struct merging {
    enum signature_forms forms;
    const struct role_keys *makers;
    const struct policy *policy, *offered;
    struct buf note; /* so far; at first the text alone */
};

static const struct note_key *find_signer(const struct note_key *keys, size_t count, struct bytes name,
                                          struct bytes blob)
{
    for (size_t i = 0; i < count; i++)
        if (note_line_signature(&keys[i], name, blob).len > 0)
            return &keys[i];
    return NULL;
}

static const struct note_key *find_holder(const struct policy *p, struct bytes name, struct bytes blob)
{
    const struct note_key *key = NULL;
    for (size_t i = 0; key == NULL && i < p->holder_count; i++)
        key = find_signer(&p->holders[i].key, 1, name, blob);
    return key;
}

static int on_line(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *err)
{
    struct merging *m = arg;
    struct buf next;
    const struct note_key *key = find_signer(m->makers->keys, m->makers->count, name, blob);
    if (key == NULL)
        key = find_signer(m->policy->owners, m->policy->owner_count, name, blob);
    if (key == NULL)
        key = find_holder(m->policy, name, blob);
    if (key == NULL)
        key = find_holder(m->offered, name, blob);
    if (key == NULL)
        return 0;

    /* The notes were accepted even if a signature in the SSHSIG form does not count. */
    const struct bytes signature = note_line_signature(key, name, blob);
    if (signature_is_sshsig(signature) && signature_verify(m->forms, key->public, text, signature, NULL) != 0)
        return 0;

    buf_init(&next, NOTE_MAX);
    int rc = note_add(buf_view(&m->note), key, signature, &next, err);
    buf_done(&m->note);
    m->note = next;
    return rc;
}

int merge_policy(const struct document *held, const struct document *offered, const struct document *root,
                 struct buf *ret_note, struct err *err)
{
    struct merging m = {.forms = root->root.forms,
                        .makers = &root->root.role[ROLE_POLICY],
                        .policy = &held->policy,
                        .offered = &offered->policy};
    struct bytes text;
    buf_init(&m.note, NOTE_MAX);
    buf_put(&m.note, held->text);
    int rc =
        buf_ok(&m.note) ? note_each(held->note, on_line, &m, &text, err) : err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0)
        rc = note_each(offered->note, on_line, &m, &text, err);
    if (rc == 0)
        rc = objection_copy(held, offered, root, &m.note, err);
    *ret_note = m.note;
    if (rc != 0)
        buf_done(ret_note);
    return rc;
}
