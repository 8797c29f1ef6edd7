/* objection: signs, verifies and copies the lines with which owners object to repairs. */
#include "common/documents/objection.h"
#include "common/documents/team.h"
#include <string.h>

static void message_of(const struct document *policy, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("repair-objection");
    th_add(t, BYTES_OF(policy->hash));
    th_finish(t, ret);
}

struct objections {
    const struct document *policy, *root;
    uint64_t owners;  /* a bit for each owner who has objected so far; there are at most 64 */
    struct buf *note; /* for copying, or NULL */
};

/* Returns a bit for each owner for whom this key may object. */
static uint64_t owners_of_key(const struct objections *o, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct policy *p = &o->policy->policy;
    uint64_t owners = 0;
    for (size_t i = 0; i < p->owner_count; i++) {
        const uint8_t *team = p->owners[i].public;
        if (team_is_holder(o->root, team, "", key) || team_has_member(&o->root->root, team, key, TEAM_HOLDER))
            owners |= UINT64_C(1) << i;
    }
    return owners;
}

/* Adds the owners for whom the line objects, and copies it if one of them is new. */
static int add_line(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                    struct err *err)
{
    struct objections *o = arg;
    struct cursor signature = {blob};
    struct bytes key;
    if (!bytes_is(name, OBJECTION_LINE_NAME) || cursor_take(&signature, ED25519_PUBLIC_LEN, &key) != 0)
        return 0;

    const uint64_t owners = owners_of_key(o, key.p);
    const bool is_plain = signature.left.len == ED25519_SIGNATURE_LEN;
    if (owners == 0 || (!is_plain && !signature_is_sshsig(signature.left)))
        return 0;

    /* As in any note, a wrong signature in the SSHSIG form is skipped. */
    uint8_t message[HASH_LEN];
    message_of(o->policy, message);
    if (signature_verify(document_forms(o->root), key.p, BYTES_OF(message), signature.left, NULL) != 0)
        return is_plain ? err_set(err, ERR_SIGNATURE, "an owner's objection has a wrong signature") : 0;

    if (o->note != NULL && (owners & ~o->owners) != 0)
        note_line(OBJECTION_LINE_NAME, blob, o->note);
    o->owners |= owners;
    return 0;
}

static int add_lines(struct objections *o, const struct document *policy, struct err *err)
{
    struct bytes text;
    TRY(note_each(policy->note, add_line, o, &text, err));
    if (o->note != NULL && !buf_ok(o->note))
        return err_set(err, ERR_TOO_LONG, "the policy's note is too long");
    return 0;
}

int objection_sign(const struct document *policy, const struct document *root, const struct ed25519_signer *owner,
                   struct buf *note, struct err *err)
{
    struct objections o = {.policy = policy, .root = root};
    const uint64_t owners = owners_of_key(&o, owner->public);
    if (owners == 0)
        return err_set(err, ERR_POLICY, "this key is not an owner in policy %s", policy->name);
    TRY(add_lines(&o, policy, err));

    uint8_t message[HASH_LEN], blob[ED25519_PUBLIC_LEN + SIGNATURE_MAX_LEN];
    struct signature signature;
    message_of(policy, message);
    TRY(owner->sign(owner->holder, BYTES_OF(message), &signature, err));
    memcpy(blob, owner->public, ED25519_PUBLIC_LEN);
    memcpy(blob + ED25519_PUBLIC_LEN, signature.bytes, signature.len);

    buf_put(note, policy->note);
    if ((owners & ~o.owners) != 0)
        note_line(OBJECTION_LINE_NAME, BYTES(blob, ED25519_PUBLIC_LEN + signature.len), note);
    if (!buf_ok(note))
        return err_set(err, ERR_TOO_LONG, "the policy's note is too long");
    return 0;
}

int objection_read(struct document *policy, const struct document *root, struct err *err)
{
    struct objections o = {.policy = policy, .root = root};
    if (!policy->policy.repair.is_allowed)
        return 0;

    TRY(add_lines(&o, policy, err));
    for (size_t i = 0; i < policy->policy.owner_count; i++)
        policy->policy.owner_objects[i] = (o.owners >> i & 1) != 0;
    return 0;
}

int objection_copy(const struct document *a, const struct document *b, const struct document *root, struct buf *note,
                   struct err *err)
{
    struct objections o = {.policy = a, .root = root, .note = note};
    if (!a->policy.repair.is_allowed)
        return 0;

    TRY(add_lines(&o, a, err));
    return add_lines(&o, b, err);
}
