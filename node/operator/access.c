/* access: looks up keys in the root, the policies and the pending items.
 *
 * An expired document still gives rights, and the time is read without the checks of node_now. Otherwise
 * nobody could log in to find such a fault or to publish the document that repairs it. */
#include "node/operator/access.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/collateral/collateral_builds.h"
#include "common/collateral/collateral_issuers.h"
#include "common/crypto/note_keys.h"
#include "common/documents/approval_check.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "node/base/membership.h"
#include "node/coordination/coordination.h"
#include "node/documents/stored_notes.h"
#include "node/release/peer.h"
#include <string.h>

#define WRITER_RIGHTS (LOGIN_READ | LOGIN_OWNER)
#define OWNER_RIGHTS (WRITER_RIGHTS | LOGIN_PUBLISH)

/* ---- rights */

static unsigned rights_in_root(const struct root *root, const uint8_t *key)
{
    static const unsigned extra[ROLE_COUNT] = {[ROLE_ROOT] = LOGIN_AUDIT, [ROLE_STATUS] = LOGIN_STATUS};
    unsigned rights = note_keys_find(root->auditors, root->auditor_count, key) != NULL ? LOGIN_READ | LOGIN_AUDIT : 0;
    for (size_t role = 0; role < ROLE_COUNT; role++)
        if (note_keys_find(root->role[role].keys, root->role[role].count, key) != NULL)
            rights |= LOGIN_READ | LOGIN_PUBLISH | LOGIN_ROLE | extra[role];

    if (team_has_member(root, NULL, key, TEAM_HOLDER))
        rights |= OWNER_RIGHTS;
    if (team_has_member(root, NULL, key, TEAM_WRITER))
        rights |= WRITER_RIGHTS;
    return rights;
}

/* Policies go on listing the first key of a team after it has left. */
static unsigned rights_in_policies(const struct shelf *shelf, const struct document *root, const uint8_t *key)
{
    const bool may_own = !team_has_left(&root->root, key) && membership_may_put(root, key, key);
    const struct document *status = shelf_last_status(shelf);
    unsigned rights = 0;
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *p = e->type == DOCUMENT_POLICY ? shelf_find_hash(shelf, e->type, e->hash) : NULL;
        if (p == NULL || !status_entry_names(e, p))
            continue;

        if (may_own && note_keys_find(p->policy.owners, p->policy.owner_count, key) != NULL)
            return OWNER_RIGHTS;
        if (approval_find_approver(p, key) != NULL &&
            !status_revokes(status, REVOKED_APPROVER, BYTES(key, ED25519_PUBLIC_LEN)))
            rights = LOGIN_READ;
    }
    return rights;
}

static unsigned rights_in_documents(const struct shelf *shelf, const uint8_t *key)
{
    const struct document *root = shelf_root(shelf);
    bool signs =
        collateral_builds_signer(shelf, NULL, key) != NULL || collateral_issuers_signer(shelf, NULL, key) != NULL;
    unsigned as_signer = signs ? LOGIN_READ | LOGIN_BUILDS : 0;
    return root != NULL ? rights_in_root(&root->root, key) | rights_in_policies(shelf, root, key) | as_signer : 0;
}

/* Otherwise a stolen key could invite itself, and keep reading after its removal. */
static bool may_invite(const void *shelf, const uint8_t *key)
{
    const struct document *root = shelf_root(shelf);
    if (root != NULL && (rights_in_root(&root->root, key) & LOGIN_PUBLISH) != 0)
        return true;
    return (rights_in_documents(shelf, key) & LOGIN_PUBLISH) != 0;
}

static unsigned rights_by_invitation(const struct node *n, const struct access *a)
{
    return coordination_is_invited(n, a->id, may_invite, n->shelf) ? LOGIN_INVITED : 0;
}

static unsigned rights_of_login(const struct node *n, const struct access *a)
{
    if (a->proof == ACCESS_NODE_LEAF) {
        struct visit_peer node = {.is_guest = false};
        memcpy(node.issuer_hash, a->id, HASH_LEN);
        return peer_is_member(n->shelf, &node) ? LOGIN_READ : 0;
    }
    if (a->proof != ACCESS_KEY)
        return 0;

    return rights_in_documents(n->shelf, a->id) | rights_by_invitation(n, a);
}

static unsigned rights_of_certificate(const struct node *n, const struct visit_peer *peer, bool admits_guests)
{
    if (peer->is_guest)
        return admits_guests ? CALLER_WORKLOAD | CALLER_GUEST : 0;

    const bool is_valid = peer->not_after_ms > node_believed_ms(n);
    if (is_valid && peer_is_member(n->shelf, peer))
        return CALLER_MEMBER;

    const bool is_certified = is_valid && peer_has_device_ca(shelf_root(n->shelf), peer);
    const bool is_device = is_certified || peer_is_admitted_by_key(n->shelf, peer->key_hash);
    return is_device && peer_check_revoked(n->shelf, peer, NULL) == 0 ? CALLER_WORKLOAD : 0;
}

unsigned access_rights(const struct node *n, const struct access *a, bool admits_guests)
{
    if (a->proof == ACCESS_CERTIFICATE)
        return rights_of_certificate(n, &a->peer, admits_guests);
    return CALLER_INTRODUCED | rights_of_login(n, a);
}

/* All policies are searched only if that can give the caller a right that matters for this request. */
unsigned access_rights_for(const struct node *n, const struct access *a, bool admits_guests, enum message_type request)
{
    const struct document *root = shelf_root(n->shelf);
    const bool needs_all = request == MESSAGE_LOGIN || request == MESSAGE_COLLATERAL;
    if (!needs_all && a->proof == ACCESS_KEY && root != NULL) {
        unsigned rights = rights_in_root(&root->root, a->id);
        const bool is_poll = request == MESSAGE_VIEW_GET || request == MESSAGE_LEASE;
        if (is_poll && (rights & LOGIN_STATUS) != 0)
            return CALLER_INTRODUCED | rights;

        if (rights != 0 && (rights & OWNER_RIGHTS) != OWNER_RIGHTS)
            rights |= rights_in_policies(n->shelf, root, a->id);
        if (rights != 0)
            return CALLER_INTRODUCED | rights | rights_by_invitation(n, a);
    }
    return access_rights(n, a, admits_guests);
}

static bool is_valid_at(const struct access *a, uint64_t now_ms)
{
    return a->expires_ms > now_ms && a->expires_ms <= now_ms + LOGIN_LIFETIME_MS_MAX + CLOCK_SKEW_MS;
}

/* If all clocks have jumped, the holder of a status key knows only the new time, and must still be able to revoke. */
static bool is_timely(const struct node *n, const struct access *a)
{
    if (is_valid_at(a, node_believed_ms(n)))
        return true;
    return is_valid_at(a, clock_now_ms(&n->clock)) && (rights_of_login(n, a) & LOGIN_STATUS) != 0;
}

bool access_has_expired(const struct node *n, const struct access *a)
{
    return (a->proof == ACCESS_KEY || a->proof == ACCESS_NODE_LEAF) && !is_timely(n, a) && !mutant("LOGIN_EXPIRY");
}

/* ---- proofs */

static int verify_node_leaf(const struct node *n, const struct msg_login *login, struct bytes text, struct access *a)
{
    const struct document *roster = shelf_roster(n->shelf);
    char name[CERTIFICATE_NAME_MAX + 1];
    uint64_t from_ms = 0, to_ms = 0;
    TRY(certificate_name(login->leaf, name));
    TRY(certificate_times(login->leaf, &from_ms, &to_ms));

    const struct roster_node *issuer = roster != NULL ? roster_find(roster, bytes_str(name)) : NULL;
    if (issuer == NULL)
        return ERR_REFUSED;

    struct bytes identity = BYTES(issuer->identity.der, issuer->identity.len);
    if (!mutant("LOGIN_LEAF"))
        TRY(identity_issued(identity, login->leaf));
    TRY(identity_verify(login->leaf, text, login->signature));

    if (!is_valid_at(a, node_believed_ms(n)))
        return ERR_EXPIRED;

    a->proof = ACCESS_NODE_LEAF;
    a->expires_ms = min_u64(a->expires_ms, to_ms);
    sha256(identity, a->id);
    return from_ms <= node_believed_ms(n) ? 0 : ERR_EXPIRED;
}

static int verify_login(const struct node *n, const struct msg_login *login, struct access *a)
{
    char storage[LOGIN_TEXT_MAX];

    /* The text names this connection's TLS key, so a node that has received the login cannot use it at another node. */
    struct bytes text = login_text(n->config->network, a->peer.key_hash, login->expires_ms, storage);
    if (login->key.len != (login->leaf.len > 0 ? 0 : ED25519_PUBLIC_LEN))
        return ERR_FORMAT;

    a->expires_ms = login->expires_ms;
    if (login->leaf.len > 0) {
        TRY(verify_node_leaf(n, login, text, a));
    } else {
        if (!mutant("LOGIN_SIGNATURE"))
            TRY(signature_verify(SIGNATURE_ANY_FORM, login->key.p, text, login->signature, NULL));
        a->proof = ACCESS_KEY;
        memcpy(a->id, login->key.p, ED25519_PUBLIC_LEN);
    }

    if (access_has_expired(n, a))
        return ERR_EXPIRED;
    return rights_of_login(n, a) != 0 ? 0 : ERR_REFUSED;
}

static bool knows_root(const struct node *n, const uint8_t hash[HASH_LEN])
{
    if (shelf_find_hash(n->shelf, DOCUMENT_ROOT, hash) != NULL)
        return true;

    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes note;
    return n->store != NULL && store_begin(n->store, false, &t, NULL) == 0 &&
           stored_notes_find(t, DOCUMENT_ROOT, hash, &note) == 0;
}

int access_prove(const struct node *n, const struct message *m, struct access *a)
{
    struct access next = {.peer = a->peer, .proof = ACCESS_INTRODUCTION};
    if (shelf_last_status(n->shelf) == NULL)
        return ERR_VERSION;

    if (m->type == MESSAGE_LOGIN) {
        TRY(verify_login(n, &m->login, &next));
    } else {
        struct bytes hash = m->introduce.root_hash;
        if (hash.len != HASH_LEN || !knows_root(n, hash.p))
            return ERR_NOT_FOUND;
        if (a->proof != ACCESS_CERTIFICATE)
            return 0; /* a login remains valid */
    }

    *a = next;
    return 0;
}
