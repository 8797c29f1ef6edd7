/* hello: the listener's nonces and sessions, and both ends of the proof. */
#include "node/replication/carrier/hello.h"
#include "common/net/identity.h"
#include "common/walk/context.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#define CALLERS_MAX 1000u /* as many as a roster has nodes */
#define SIGNATURE_MAX 80u /* DER of two numbers below 2^256 has at most 72 bytes */

struct session {
    uint8_t id[HELLO_SESSION_LEN];
    uint64_t since; /* counts up; 0: free */
};
struct caller {
    name_text name;
    uint8_t identity_hash[HASH_LEN];
    uint8_t nonce[NONCE_LEN];
    uint64_t nonce_ms; /* when it was made */
    bool nonce_open;
    struct session sessions[HELLO_SESSIONS_PER_NODE];
};
struct hello {
    name_text network, me;
    struct rng rng;
    struct caller *callers;
    size_t count, room;
    uint64_t sessions_made;
    uint8_t answer[32];
};

int hello_new(const char *network, const char *me, struct rng rng, struct hello **ret)
{
    struct hello *h = calloc(1, sizeof(*h));
    if (h == NULL)
        return ERR_NOMEM;
    if (strlen(network) > NAME_MAX_LEN || strlen(me) > NAME_MAX_LEN) {
        free(h);
        return ERR_TOO_LONG;
    }
    strcpy(h->network, network);
    strcpy(h->me, me);
    h->rng = rng;
    *ret = h;
    return 0;
}

void hello_free(struct hello *h)
{
    if (h == NULL)
        return;
    free(h->callers);
    free(h);
}

/* ---- the table */

static void identity_hash(const struct roster_node *n, uint8_t ret[HASH_LEN])
{
    sha256(BYTES(n->identity.der, n->identity.len), ret);
}

static bool is_current(const struct caller *c, const struct document *roster)
{
    uint8_t hash[HASH_LEN];
    const struct roster_node *n = roster_find(roster, bytes_str(c->name));
    if (n == NULL)
        return false;
    identity_hash(n, hash);
    return hash_equal(hash, c->identity_hash);
}

void hello_roster(struct hello *h, const struct document *roster)
{
    size_t kept = 0;
    for (size_t i = 0; i < h->count; i++)
        if (is_current(&h->callers[i], roster))
            h->callers[kept++] = h->callers[i];
    h->count = kept;
}

/* The node's row, new when it has none or had another identity. */
static int caller_of(struct hello *h, const struct roster_node *n, struct caller **ret)
{
    struct caller *c = NULL;
    uint8_t hash[HASH_LEN];
    identity_hash(n, hash);
    for (size_t i = 0; i < h->count && c == NULL; i++)
        if (str_equal(h->callers[i].name, n->name))
            c = &h->callers[i];
    if (c == NULL) {
        if (h->count == CALLERS_MAX)
            return ERR_FULL;
        if (h->count == h->room) {
            size_t room = h->room < 16 ? 16 : h->room * 2 < CALLERS_MAX ? h->room * 2 : CALLERS_MAX;
            struct caller *more = realloc(h->callers, room * sizeof(*more));
            if (more == NULL)
                return ERR_NOMEM;
            h->callers = more;
            h->room = room;
        }
        c = &h->callers[h->count++];
        memset(c->identity_hash, 0, HASH_LEN);
        strcpy(c->name, n->name);
    } else if (hash_equal(c->identity_hash, hash)) {
        *ret = c;
        return 0;
    }
    memcpy(c->identity_hash, hash, HASH_LEN);
    c->nonce_open = false;
    memset(c->sessions, 0, sizeof(c->sessions));
    *ret = c;
    return 0;
}

static struct caller *caller_by_nonce(struct hello *h, struct bytes nonce)
{
    for (size_t i = 0; i < h->count; i++)
        if (h->callers[i].nonce_open && bytes_equal(BYTES_OF(h->callers[i].nonce), nonce))
            return &h->callers[i];
    return NULL;
}

const char *hello_who(const struct hello *h, struct bytes session)
{
    for (size_t i = 0; i < h->count; i++)
        for (size_t k = 0; k < HELLO_SESSIONS_PER_NODE; k++)
            if (h->callers[i].sessions[k].since != 0 && bytes_equal(BYTES_OF(h->callers[i].sessions[k].id), session))
                return h->callers[i].name;
    return NULL;
}

static int session_new(struct hello *h, struct caller *c)
{
    struct session *s = &c->sessions[0];
    for (size_t k = 1; k < HELLO_SESSIONS_PER_NODE; k++)
        if (c->sessions[k].since < s->since)
            s = &c->sessions[k];
    uint8_t id[HELLO_SESSION_LEN];
    TRY(h->rng.fill(h->rng.arg, id, sizeof(id)));
    memcpy(s->id, id, sizeof(id));
    s->since = ++h->sessions_made;
    memcpy(h->answer, id, sizeof(id));
    return 0;
}

/* ---- what is signed */

static bool signed_by(EVP_PKEY *key, struct bytes signature, const uint8_t said[HASH_LEN])
{
    EVP_MD_CTX *m = EVP_MD_CTX_new();
    bool ok = m != NULL && EVP_DigestVerifyInit(m, NULL, EVP_sha256(), NULL, key) == 1 &&
              EVP_DigestVerify(m, signature.p, signature.len, said, HASH_LEN) == 1;
    EVP_MD_CTX_free(m);
    ERR_clear_error();
    return ok;
}

int hello_prove(const char *network, const char *me, const char *to, struct bytes nonce, struct bytes leaf_der,
                void *key, struct buf *ret_signature, struct err *err)
{
    uint8_t said[HASH_LEN], signature[SIGNATURE_MAX], of_leaf[HASH_LEN], of_key[HASH_LEN];
    size_t len = sizeof(signature);
    buf_init(ret_signature, SIGNATURE_MAX);
    if (nonce.len != NONCE_LEN)
        return err_set(err, ERR_FORMAT, "hello: %s gave a nonce of %zu bytes", to, nonce.len);
    int rc = identity_cert_key_hash(leaf_der, of_leaf);
    if (rc != 0)
        return err_set(err, rc, "hello: this node's leaf is not a certificate");
    identity_spki_hash(key, of_key);
    if (!hash_equal(of_leaf, of_key))
        return err_set(err, ERR_KEYS, "hello: the key is not that of this node's leaf");
    context_hello(bytes_str(network), bytes_str(me), bytes_str(to), nonce.p, said);
    EVP_MD_CTX *m = EVP_MD_CTX_new();
    bool ok = m != NULL && EVP_DigestSignInit(m, NULL, EVP_sha256(), NULL, key) == 1 &&
              EVP_DigestSign(m, signature, &len, said, HASH_LEN) == 1;
    EVP_MD_CTX_free(m);
    ERR_clear_error();
    if (!ok)
        return err_set(err, ERR_INTERNAL, "hello: the leaf's key does not sign");
    buf_put(ret_signature, BYTES(signature, len));
    return buf_ok(ret_signature) ? 0 : err_nomem(err);
}

/* ---- the proof is judged */

static bool is_in_time(const X509 *x, uint64_t now_ms)
{
    time_t now = (time_t)(now_ms / 1000);
    return X509_cmp_time(X509_get0_notBefore(x), &now) < 0 && X509_cmp_time(X509_get0_notAfter(x), &now) > 0;
}

static int judge_parsed(const struct hello *h, const struct roster_node *n, X509 *identity, X509 *leaf,
                        const struct msg_gossip_proof *m, uint64_t now_ms, struct err *err)
{
    uint8_t said[HASH_LEN];
    if (identity == NULL || leaf == NULL || identity_issued(BYTES(n->identity.der, n->identity.len), m->leaf) != 0 ||
        X509_check_purpose(leaf, X509_PURPOSE_SSL_CLIENT, 0) != 1)
        return err_set(err, ERR_IDENTITY, "hello: %s: its leaf was not issued by its identity in the roster", n->name);
    if (!is_in_time(leaf, now_ms)) /* the roster pins the identity, so its dates do not count */
        return err_set(err, ERR_EXPIRED, "hello: %s: its leaf is expired or not yet valid", n->name);
    EVP_PKEY *key = X509_get0_pubkey(leaf);
    context_hello(bytes_str(h->network), bytes_str(n->name), bytes_str(h->me), m->nonce.p, said);
    if (key == NULL || EVP_PKEY_get_base_id(key) != EVP_PKEY_EC || EVP_PKEY_get_bits(key) != 256 ||
        !signed_by(key, m->signature, said))
        return err_set(err, ERR_SIGNATURE, "hello: %s: the proof's signature is wrong", n->name);
    return 0;
}

static int judge(const struct hello *h, const struct roster_node *n, const struct msg_gossip_proof *m, uint64_t now_ms,
                 struct err *err)
{
    X509 *identity = identity_cert(BYTES(n->identity.der, n->identity.len)), *leaf = identity_cert(m->leaf);
    int rc = judge_parsed(h, n, identity, leaf, m, now_ms, err);
    X509_free(identity);
    X509_free(leaf);
    ERR_clear_error();
    return rc;
}

/* ---- the two answers */

/* Who asks again in the first half of a nonce's time gets the same one: nobody can take another's nonce away by asking
 * in its name. */
static int answer_hello(struct hello *h, const struct document *roster, const struct msg_gossip_hello *m,
                        uint64_t now_ms, struct message *ret_answer, struct err *err)
{
    if (!bytes_is(m->network, h->network) || !bytes_is(m->to, h->me))
        return err_set(err, ERR_CONFIG, "hello: not meant for this node, or of another network");
    const struct roster_node *n = roster_find(roster, m->node);
    if (n == NULL || str_equal(n->name, h->me))
        return err_set(err, ERR_IDENTITY, "hello: no such other node in the roster");
    struct caller *c = NULL;
    int rc = caller_of(h, n, &c);
    if (rc != 0)
        return err_set(err, rc, "hello: too many callers");
    if (!c->nonce_open || now_ms < c->nonce_ms || now_ms - c->nonce_ms >= HELLO_NONCE_MS / 2) {
        uint8_t nonce[sizeof(c->nonce)];
        if (h->rng.fill(h->rng.arg, nonce, sizeof(nonce)) != 0)
            return err_set(err, ERR_INTERNAL, "no randomness");
        memcpy(c->nonce, nonce, sizeof(nonce));
        c->nonce_ms = now_ms;
        c->nonce_open = true;
    }
    memcpy(h->answer, c->nonce, sizeof(c->nonce));
    *ret_answer = (struct message){.type = MESSAGE_GOSSIP_NONCE, .gossip_nonce = {.nonce = BYTES_OF(h->answer)}};
    return 0;
}

/* A proof that fails leaves the nonce open: else a stranger could spend it. */
static int answer_proof(struct hello *h, const struct document *roster, const struct msg_gossip_proof *m,
                        uint64_t now_ms, struct message *ret_answer, struct err *err)
{
    struct caller *c = caller_by_nonce(h, m->nonce);
    if (c == NULL || now_ms < c->nonce_ms || now_ms - c->nonce_ms > HELLO_NONCE_MS)
        return err_set(err, ERR_NONCE, "hello: the nonce is unknown, used or too old");
    if (!is_current(c, roster))
        return err_set(err, ERR_IDENTITY, "hello: %s: the roster changed", c->name);
    TRY(judge(h, roster_find(roster, bytes_str(c->name)), m, now_ms, err));
    if (session_new(h, c) != 0)
        return err_set(err, ERR_INTERNAL, "no randomness");
    c->nonce_open = false;
    *ret_answer = (struct message){.type = MESSAGE_GOSSIP_SESSION,
                                   .gossip_session = {.session = BYTES(h->answer, HELLO_SESSION_LEN)}};
    return 0;
}

int hello_answer(struct hello *h, const struct document *roster, const struct message *m, uint64_t now_ms,
                 struct message *ret_answer, struct err *err)
{
    if (m->type == MESSAGE_GOSSIP_HELLO)
        return answer_hello(h, roster, &m->gossip_hello, now_ms, ret_answer, err);
    if (m->type == MESSAGE_GOSSIP_PROOF)
        return answer_proof(h, roster, &m->gossip_proof, now_ms, ret_answer, err);
    return err_set(err, ERR_ORDER, "hello: unexpected message %s", message_name(m->type));
}
