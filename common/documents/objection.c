/* objection: signs, verifies and copies the lines with which owners object to repairs. */
#include "common/documents/objection.h"
#include <string.h>

#define BLOB_LEN (ED25519_PUBLIC_LEN + ED25519_SIGNATURE_LEN)

static void message_of(const struct document *policy, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("repair-objection");
    th_add(t, BYTES_OF(policy->hash));
    th_finish(t, ret);
}

/* Returns owner_count if the key is not an owner's. */
static size_t find_owner(const struct policy *p, const uint8_t key[ED25519_PUBLIC_LEN])
{
    size_t i = 0;
    while (i < p->owner_count && memcmp(p->owners[i].public, key, ED25519_PUBLIC_LEN) != 0)
        i++;
    return i;
}

static size_t owner_of_line(const struct policy *p, struct bytes name, struct bytes blob)
{
    return bytes_is(name, OBJECTION_LINE_NAME) && blob.len == BLOB_LEN ? find_owner(p, blob.p) : p->owner_count;
}

int objection_sign(const struct document *policy, const struct ed25519_signer *owner, struct buf *note, struct err *err)
{
    uint8_t message[HASH_LEN], blob[BLOB_LEN];
    size_t index = find_owner(&policy->policy, owner->public);
    if (index == policy->policy.owner_count)
        return err_set(err, ERR_POLICY, "this key is not an owner in policy %s", policy->name);

    message_of(policy, message);
    memcpy(blob, owner->public, ED25519_PUBLIC_LEN);
    TRY(owner->sign(owner->holder, BYTES_OF(message), blob + ED25519_PUBLIC_LEN, err));

    buf_put(note, policy->note);
    if (!policy->policy.owner_objects[index])
        note_line(OBJECTION_LINE_NAME, BYTES_OF(blob), note);
    if (!buf_ok(note))
        return err_set(err, ERR_TOO_LONG, "the policy's note is too long");
    return 0;
}

static int verify_line(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *err)
{
    struct document *d = arg;
    size_t owner = owner_of_line(&d->policy, name, blob);
    uint8_t message[HASH_LEN];
    (void)text;
    if (owner == d->policy.owner_count)
        return 0;

    message_of(d, message);
    if (ed25519_verify(blob.p, BYTES_OF(message), BYTES(blob.p + ED25519_PUBLIC_LEN, ED25519_SIGNATURE_LEN)) != 0)
        return err_set(err, ERR_SIGNATURE, "the objection of %s has a wrong signature", d->policy.owners[owner].name);
    d->policy.owner_objects[owner] = true;
    return 0;
}

int objection_read(struct document *policy, struct err *err)
{
    struct bytes text;
    return policy->policy.repair.is_allowed ? note_each(policy->note, verify_line, policy, &text, err) : 0;
}

struct copying {
    const struct policy *from;
    uint64_t copied; /* a bit for each owner; there are at most 16 */
    struct buf *note;
};

static int copy_line(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *err)
{
    struct copying *c = arg;
    size_t owner = owner_of_line(c->from, name, blob);
    (void)text;
    if (owner == c->from->owner_count || !c->from->owner_objects[owner] || (c->copied >> owner & 1) != 0)
        return 0;
    c->copied |= UINT64_C(1) << owner;
    note_line(OBJECTION_LINE_NAME, blob, c->note);
    if (!buf_ok(c->note))
        return err_set(err, ERR_TOO_LONG, "the policy's note is too long");
    return 0;
}

int objection_copy(const struct document *a, const struct document *b, struct buf *note, struct err *err)
{
    struct copying c = {.from = &a->policy, .note = note};
    struct bytes text;
    TRY(note_each(a->note, copy_line, &c, &text, err));
    c.from = &b->policy;
    return note_each(b->note, copy_line, &c, &text, err);
}
