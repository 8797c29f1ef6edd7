/* item_store: reads and writes the rows of pending items. */
#include "node/coordination/item_store.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_LEN ED25519_PUBLIC_LEN
#define ROW_KEY_MAX (ITEM_TOPIC_MAX + 1 + HASH_LEN)
#define ROW_MAX (4u * 1024 * 1024)
#define SUMMARY_MAX (16u * 1024 * 1024) /* more than the quotas allow for readers, and for the keys of all rows */
#define PAGE_ITEMS_MAX 256u
#define PAGE_LEN_MAX (3584u * 1024) /* holds the largest item, and leaves room in the message for the encoding */
#define ITEM_OVERHEAD 512u          /* bytes that an item takes in a message besides its body and readers */
#define REQUEST_ITEMS_MAX 128u      /* of one address under one fingerprint, because readers try each of them */
#define REQUEST_BYTES_MAX (1024u * 1024)
#define CHANGE_TOPIC_LEN 39      /* "change/" and the id */
#define CHANGE_HEAD_LEN 512u     /* the date of a change begins within this many bytes, and every change is longer */
#define CHALLENGE_ROWS_MAX 512u  /* that are searched for the challenges of one answer */
#define ANSWERS_PER_CHALLENGE 2u /* an answer may outlive the challenge that it belongs to */

/* ---- rows */

struct row { /* views into the store */
    struct bytes key, topic, hash, author, readers, body;
    struct item_account account;
    uint64_t expires_ms;
};

static struct bytes row_key(struct bytes topic, const uint8_t hash[HASH_LEN], uint8_t ret[ROW_KEY_MAX])
{
    memcpy(ret, topic.p, topic.len);
    ret[topic.len] = 0;
    memcpy(ret + topic.len + 1, hash, HASH_LEN);
    return BYTES(ret, topic.len + 1 + HASH_LEN);
}

static int parse_row(struct bytes key, struct bytes value, struct row *ret)
{
    struct cursor c = {value};
    struct bytes account;
    uint8_t pool;
    uint16_t reader_count;
    TRY(cursor_u8(&c, &pool));
    TRY(cursor_take(&c, KEY_LEN, &account));
    TRY(cursor_take(&c, KEY_LEN, &ret->author));
    TRY(cursor_u64be(&c, &ret->expires_ms));
    TRY(cursor_u16be(&c, &reader_count));
    TRY(cursor_take(&c, (size_t)reader_count * KEY_LEN, &ret->readers));
    if (pool >= ITEM_POOL_COUNT || key.len <= 1 + HASH_LEN || key.len > ROW_KEY_MAX)
        return ERR_FORMAT;

    ret->account.pool = pool;
    memcpy(ret->account.id, account.p, KEY_LEN);
    ret->key = key;
    ret->topic = BYTES(key.p, key.len - 1 - HASH_LEN);
    ret->hash = BYTES(key.p + key.len - HASH_LEN, HASH_LEN);
    ret->body = c.left;
    return 0;
}

static int find_row(struct store_txn *t, struct bytes key, struct row *ret)
{
    struct bytes value;
    TRY(store_get(t, STORE_ITEMS, key, &value));
    return parse_row(key, value, ret) == 0 ? 0 : ERR_NOT_FOUND;
}

struct scan {
    bool (*visit)(void *arg, const struct row *r);
    void *arg;
};

static bool on_row(void *arg, struct bytes key, struct bytes value)
{
    const struct scan *s = arg;
    struct row r;
    return parse_row(key, value, &r) != 0 || s->visit(s->arg, &r);
}

static int each_row(struct store_txn *t, struct bytes from, bool (*visit)(void *arg, const struct row *r), void *arg)
{
    return store_scan(t, STORE_ITEMS, from, on_row, &(struct scan){visit, arg});
}

/* ---- writing */

struct host_search {
    const uint8_t *reader;
    struct item_account account;      /* anonymous until a host is found */
    const struct item_account *after; /* if set, only the hosts that follow this one in its pool count */
};

/* Hosts are sorted by their pool, the most trusted first, and then by their id. */
static bool precedes(const struct item_account *a, const struct item_account *b)
{
    return a->pool != b->pool ? a->pool > b->pool : memcmp(a->id, b->id, KEY_LEN) < 0;
}

/* The guests that a copy names use its author's quota, and not the signer's. */
static bool find_host(void *arg, const struct row *r)
{
    struct host_search *s = arg;
    struct item_account host = r->account;
    if (host.pool == ITEM_POOL_COPIES) {
        host.pool = ITEM_POOL_OWNERS;
        memcpy(host.id, r->author.p, KEY_LEN);
    }

    if (s->after != NULL && (host.pool != s->after->pool || !precedes(s->after, &host)))
        return true;
    for (size_t at = 0; at < r->readers.len; at += KEY_LEN)
        if (memcmp(r->readers.p + at, s->reader, KEY_LEN) == 0 && precedes(&host, &s->account))
            s->account = host;
    return true;
}

/* Guests use the quota of the key that invited them, so inviting many keys gains no space. */
int item_store_find_account(struct store_txn *t, const struct caller *who, struct item_account *ret)
{
    struct host_search s = {.reader = who->key, .account = item_rights_account(who)};
    if (item_rights_is_guest(who))
        TRY(each_row(t, BYTES_NONE, find_host, &s));
    *ret = s.account;
    return 0;
}

static bool is_same_account(const struct item_account *a, const struct item_account *b)
{
    return a->pool == b->pool && memcmp(a->id, b->id, KEY_LEN) == 0;
}

static bool shares_quota(const struct row *a, const struct row *b)
{
    if (a->account.pool == ITEM_POOL_COPIES && b->account.pool == ITEM_POOL_COPIES)
        return bytes_equal(a->author, b->author);
    return is_same_account(&a->account, &b->account);
}

struct tally {
    const struct row *added;
    struct item_usage account, pool;
};

static void add_usage(struct item_usage *u, const struct row *r)
{
    u->count++;
    u->len += r->body.len;
    u->readers += r->readers.len / KEY_LEN;
}

static bool tally_row(void *arg, const struct row *r)
{
    struct tally *y = arg;
    if (r != y->added && bytes_equal(r->key, y->added->key))
        return true; /* it is about to be replaced */

    if (r->account.pool == y->added->account.pool)
        add_usage(&y->pool, r);
    if (shares_quota(r, y->added))
        add_usage(&y->account, r);
    return true;
}

static int check_usage(struct item_usage used, struct item_usage limit, int code, const char *whose, const char *remedy,
                       struct err *err)
{
    if (used.count > limit.count || used.len > limit.len)
        return err_set(err, code, "%s may have only %" PRIu64 " pending items, of %" PRIu64 " MiB in all; %s", whose,
                       limit.count, limit.len >> 20, remedy);
    if (used.readers > limit.readers)
        return err_set(err, code, "%s may invite only %" PRIu64 " keys; %s", whose, limit.readers, remedy);
    return 0;
}

static int check_quota(struct store_txn *t, const struct row *r, struct err *err)
{
    static const char wait[] = "wait until some are done or expire";
    const struct item_quota *q = item_rights_quota(r->account.pool);
    struct tally y = {.added = r};
    (void)tally_row(&y, r);
    TRY(each_row(t, BYTES_NONE, tally_row, &y));

    TRY(check_usage(y.account, q->account, ERR_QUOTA, "this sender", wait, err));
    return check_usage(y.pool, q->pool, ERR_FULL, "all senders of this kind together", wait, err);
}

static int check_anonymous_quota(const struct join_index *x, const struct row *r, struct err *err)
{
    static const struct item_usage per_request = {REQUEST_ITEMS_MAX, REQUEST_BYTES_MAX, 0};
    static const char move[] = "send this from another address, or again in two hours";
    const struct item_quota *q = item_rights_quota(ITEM_POOL_ANONYMOUS);
    struct item_usage request = {1, r->body.len, 0}, account = request, pool = x->used;
    add_usage(&pool, r);
    join_index_count(x, r->account.id, item_rights_request_of(r->topic), &request, &account);

    TRY(check_usage(request, per_request, ERR_QUOTA, "one request from one address", move, err));
    TRY(check_usage(account, q->account, ERR_QUOTA, "the requests to join from one address", move, err));
    return check_usage(pool, q->pool, ERR_FULL, "the requests to join from all addresses", move, err);
}

static int evict(struct store_txn *t, struct join_index *x, const uint8_t *address, struct bytes key)
{
    TRY(store_delete(t, STORE_ITEMS, key));
    join_index_remove(x, address, key);
    return 0;
}

static int make_anonymous_room(struct store_txn *t, struct join_index *x, const struct row *r, uint64_t now_ms,
                               struct err *err)
{
    for (;;) {
        const int rc = check_anonymous_quota(x, r, NULL);
        if (rc == 0)
            return 0;

        const struct join_row *old = join_index_choose(x, r->account.id, rc == ERR_FULL, now_ms);
        if (old == NULL)
            return check_anonymous_quota(x, r, err);
        TRY(evict(t, x, old->address, old->key));
    }
}

static int add_to_index(struct join_index *x, const struct row *r)
{
    struct join_row row = {.expires_ms = r->expires_ms, .len = r->body.len, .key = r->key};
    memcpy(row.address, r->account.id, sizeof(row.address));
    return join_index_add(x, row);
}

static int write_row(struct store_txn *t, const struct row *r, struct err *err)
{
    CLEANUP(buf_done) struct buf value;
    buf_init(&value, ROW_MAX);
    buf_u8(&value, (uint8_t)r->account.pool);
    buf_put(&value, BYTES_OF(r->account.id));
    buf_put(&value, r->author);
    buf_u64be(&value, r->expires_ms);
    buf_u16be(&value, (uint16_t)(r->readers.len / KEY_LEN));
    buf_put(&value, r->readers);
    buf_put(&value, r->body);
    if (!buf_ok(&value))
        return ERR_NOMEM;

    return store_put(t, STORE_ITEMS, r->key, buf_view(&value), false, err);
}

/* Whoever replaces an item decides its readers and its expiry, and can then delete it. So an owner may replace only its
 * own items, and the copies of those. */
static bool may_replace(const struct row *old, const struct row *r)
{
    const bool has_same_author = bytes_equal(old->author, r->author);
    if (r->account.pool > old->account.pool)
        return has_same_author || r->account.pool >= ITEM_POOL_ROLES;
    return has_same_author && is_same_account(&old->account, &r->account);
}

struct put {
    struct store_txn *txn;
    struct join_index *index;
    uint64_t now_ms;
    struct err *err;
};

static int put_row(const struct put *p, const struct row *r)
{
    struct row old;
    const int rc = find_row(p->txn, r->key, &old);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;
    if (rc == 0 && !may_replace(&old, r))
        return 0;

    const uint64_t body_len = item_rights_quota(r->account.pool)->body_len;
    if (r->body.len > body_len)
        return err_set(p->err, ERR_TOO_LONG, "an item of this sender may have %" PRIu64 " bytes", body_len);
    if (r->account.pool != ITEM_POOL_STATUS)
        TRY(store_check_reserve(p->txn, p->err));

    const bool is_anonymous = r->account.pool == ITEM_POOL_ANONYMOUS;
    if (!is_anonymous)
        TRY(check_quota(p->txn, r, p->err));
    else if (rc == 0) /* only its expiry changes */
        join_index_remove(p->index, r->account.id, r->key);
    else
        TRY(make_anonymous_room(p->txn, p->index, r, p->now_ms, p->err));

    const int written = write_row(p->txn, r, p->err);
    p->index->is_current &= written == 0 && is_anonymous;
    if (p->index->is_current)
        p->index->is_current = add_to_index(p->index, r) == 0;
    return written;
}

/* Any owner can name any key as a guest, so a host whose quota is used up must not block the guests of others. */
static int put_guest_row(const struct put *p, const struct caller *who, struct row *r)
{
    /* As the author of the change that invites it, a guest would end its own invitation and those of the others. */
    struct row old;
    if (find_row(p->txn, r->key, &old) == 0 && !bytes_equal(old.author, r->author))
        return 0;

    int rc = put_row(p, r);
    while (rc == ERR_QUOTA) {
        struct host_search s = {.reader = who->key, .account.pool = ITEM_POOL_ANONYMOUS, .after = &r->account};
        TRY(each_row(p->txn, BYTES_NONE, find_host, &s));
        if (s.account.pool == ITEM_POOL_ANONYMOUS)
            break;
        r->account = s.account;
        rc = put_row(p, r);
    }
    return rc;
}

struct challenge_search {
    struct bytes request;
    struct item_account account; /* of the most trusted challenger; anonymous until one is found */
    uint64_t now_ms, expires_ms;
    size_t row_count, challenge_count, answer_count;
};

static bool has_part(const struct row *r, struct bytes request, const char *part)
{
    return bytes_is(BYTES(r->topic.p + request.len, r->topic.len - request.len), part);
}

static bool find_challenge(void *arg, const struct row *r)
{
    struct challenge_search *s = arg;
    s->row_count++;
    if (s->row_count > CHALLENGE_ROWS_MAX || !bytes_equal(item_rights_request_of(r->topic), s->request))
        return false;
    if (r->account.pool < ITEM_POOL_ROLES || r->expires_ms <= s->now_ms)
        return true;

    s->answer_count += has_part(r, s->request, "/answer");
    if (has_part(r, s->request, "/challenge")) {
        s->challenge_count++;
        s->expires_ms = max_u64(s->expires_ms, r->expires_ms);
        if (precedes(&r->account, &s->account))
            s->account = r->account;
    }
    return true;
}

/* A TPM's answer uses the quota of the role holder who has challenged it, so that requests cannot take its room. */
static int put_answer_row(const struct put *p, const struct row *r)
{
    struct challenge_search s = {.request = item_rights_request_of(r->topic), .now_ms = p->now_ms};
    TRY(each_row(p->txn, r->topic, find_challenge, &s)); /* the challenges follow the answers */
    if (s.answer_count >= ANSWERS_PER_CHALLENGE * s.challenge_count)
        return put_row(p, r);

    struct row charged = *r;
    charged.account = s.account;
    charged.expires_ms = min_u64(r->expires_ms, s.expires_ms);
    const int rc = put_row(p, &charged);
    if (rc != ERR_QUOTA && rc != ERR_FULL)
        return rc;
    return put_row(p, r);
}

/* The signer service keeps the author of the items that it copies to other nodes. */
static struct bytes author_of(const struct caller *who, const struct msg_item *item)
{
    static const uint8_t nobody[KEY_LEN];
    if (!who->has_key)
        return BYTES_OF(nobody);
    return (who->rights & LOGIN_STATUS) != 0 && item->author.len == KEY_LEN ? item->author : BYTES_OF(who->key);
}

static int pack_readers(const struct msg_item *item, struct buf *out, struct err *err)
{
    for (size_t i = 0; i < item->readers.count; i++) {
        if (item->readers.at[i].hash.len != KEY_LEN)
            return err_set(err, ERR_FORMAT, "a reader must be an Ed25519 public key");
        buf_put(out, item->readers.at[i].hash);
    }
    return buf_ok(out) ? 0 : ERR_NOMEM;
}

int item_store_put(struct store_txn *t, struct join_index *x, const struct caller *who, const struct msg_item *item,
                   uint64_t now_ms, struct err *err)
{
    uint8_t hash[HASH_LEN], key[ROW_KEY_MAX];
    struct row r = {
        .topic = item->topic, .author = author_of(who, item), .body = item->body, .expires_ms = item->expires_ms};
    TRY(item_store_find_account(t, who, &r.account));
    int rc = item_rights_check_put(who, r.account.pool, item->topic);
    if (rc != 0)
        return err_set(err, rc, rc == ERR_FORMAT ? "the topic is not valid" : "this sender may not write that topic");

    if (r.expires_ms != 0 && r.expires_ms <= now_ms)
        return err_set(err, ERR_EXPIRED, "the item has already expired; check the clocks");

    if (who->has_key && !bytes_equal(r.author, BYTES_OF(who->key)))
        r.account.pool = ITEM_POOL_COPIES;
    uint64_t latest_ms = now_ms + item_rights_quota(r.account.pool)->lifetime_ms;
    if (r.expires_ms == 0 || r.expires_ms > latest_ms)
        r.expires_ms = latest_ms;

    sha256(item->body, hash);
    r.key = row_key(item->topic, hash, key);

    struct row old;
    if (find_row(t, r.key, &old) == 0 && old.expires_ms <= now_ms)
        TRY(evict(t, x, old.account.id, r.key));

    CLEANUP(buf_done) struct buf readers;
    buf_init(&readers, ROW_MAX);
    if (who->has_key && (who->rights & LOGIN_PUBLISH) != 0) /* guests cannot invite others */
        TRY(pack_readers(item, &readers, err));
    r.readers = buf_view(&readers);

    const struct put p = {t, x, now_ms, err};
    if (item_rights_is_guest(who))
        return put_guest_row(&p, who, &r);

    const bool is_answer = r.body.len == HASH_LEN && has_part(&r, item_rights_request_of(r.topic), "/answer");
    if (is_answer && r.account.pool == ITEM_POOL_ANONYMOUS)
        return put_answer_row(&p, &r);
    return put_row(&p, &r);
}

int item_store_delete(struct store_txn *t, const struct caller *who, const struct msg_item_delete *m, struct err *err)
{
    uint8_t key_bytes[ROW_KEY_MAX];
    struct row r;
    if (!who->has_key)
        return err_set(err, ERR_IDENTITY, "deleting an item needs a key");
    if (m->topic.len == 0 || m->topic.len > ITEM_TOPIC_MAX || m->hash.len != HASH_LEN)
        return err_set(err, ERR_FORMAT, "an item is identified by its topic and the hash of its body");

    struct bytes key = row_key(m->topic, m->hash.p, key_bytes);
    int rc = find_row(t, key, &r);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    if ((who->rights & LOGIN_STATUS) == 0 && !bytes_equal(r.author, BYTES_OF(who->key)))
        return err_set(err, ERR_IDENTITY, "only its author or the status role may delete an item");
    return store_delete(t, STORE_ITEMS, key);
}

struct expired_search {
    uint64_t now_ms;
    uint8_t key[ROW_KEY_MAX];
    size_t key_len;
};

static bool find_expired(void *arg, const struct row *r)
{
    struct expired_search *s = arg;
    if (r->expires_ms > s->now_ms)
        return true;
    memcpy(s->key, r->key.p, r->key.len);
    s->key_len = r->key.len;
    return false;
}

int item_store_delete_expired(struct store_txn *t, uint64_t now_ms)
{
    struct expired_search last = {.key_len = 0};
    for (;;) {
        struct expired_search next = {.now_ms = now_ms};
        TRY(each_row(t, BYTES(last.key, last.key_len), find_expired, &next));
        if (next.key_len == 0)
            return 0;
        TRY(store_delete(t, STORE_ITEMS, BYTES(next.key, next.key_len)));
        last = next;
    }
}

/* ---- listing */

struct page {
    struct store_txn *txn;
    const struct caller *who;
    const struct msg_items_get *request;
    uint64_t now_ms;
    struct msg_item items[PAGE_ITEMS_MAX];
    struct msg_hash readers[8192];
    size_t count, reader_count, len;
    struct bytes last_key, next;
};

/* Only a status key can mark a change as finished. Its guests share its pool, so the author is compared too. */
static bool is_finished(struct store_txn *t, struct bytes topic)
{
    char mark[ITEM_TOPIC_MAX + 1];
    if (topic.len < CHANGE_TOPIC_LEN)
        return false;
    (void)snprintf(mark, sizeof(mark), "%.*s/finished", CHANGE_TOPIC_LEN, (const char *)topic.p);

    uint8_t hash[HASH_LEN], key[ROW_KEY_MAX];
    struct row r;
    sha256(BYTES_NONE, hash);
    if (find_row(t, row_key(bytes_str(mark), hash, key), &r) != 0)
        return false;
    return r.account.pool == ITEM_POOL_STATUS && bytes_equal(r.author, BYTES_OF(r.account.id));
}

static bool add_to_page(void *arg, const struct row *r)
{
    struct page *p = arg;
    struct bytes prefix = p->request->prefix;
    if (r->topic.len < prefix.len || !bytes_equal(BYTES(r->topic.p, prefix.len), prefix))
        return false;
    if (!item_rights_shows(p->who, prefix, r->topic))
        return false; /* other requests follow, and there may be many */
    if (bytes_equal(r->key, p->request->after) || r->expires_ms <= p->now_ms)
        return true;
    if (p->request->without_finished != 0 && is_finished(p->txn, r->topic))
        return true;

    struct bytes body = p->request->with_bodies != 0 ? r->body : BYTES_NONE;
    size_t reader_count = r->readers.len / KEY_LEN;
    p->len += ITEM_OVERHEAD + body.len + 2 * r->readers.len;
    if (p->count == PAGE_ITEMS_MAX || p->len > PAGE_LEN_MAX || p->reader_count + reader_count > COUNT_OF(p->readers)) {
        p->next = p->last_key;
        return false;
    }

    p->items[p->count++] = (struct msg_item){.topic = r->topic,
                                             .body = body,
                                             .readers = {p->readers + p->reader_count, reader_count},
                                             .expires_ms = r->expires_ms,
                                             .author = bytes_is_zero(r->author) ? BYTES_NONE : r->author,
                                             .hash = r->hash};
    for (size_t i = 0; i < reader_count; i++)
        p->readers[p->reader_count++].hash = BYTES(r->readers.p + i * KEY_LEN, KEY_LEN);
    p->last_key = r->key;
    return true;
}

/* The page points into the transaction, and the copy outlives it. */
static int copy_page(struct page *p, struct message **ret, struct err *err)
{
    struct message m = {.type = MESSAGE_ITEMS, .items = {.items = {p->items, p->count}, .next = p->next}};
    CLEANUP(buf_done) struct buf wire;
    buf_init(&wire, ROW_MAX);
    TRY(message_pack(&m, &wire, err));
    return message_unpack(MESSAGE_ITEMS, buf_view(&wire), ret, err);
}

int item_store_list(struct store_txn *t, const struct caller *who, const struct msg_items_get *m, uint64_t now_ms,
                    struct message **ret, struct err *err)
{
    if (item_rights_check_list(who, m->prefix) != 0)
        return err_set(err, ERR_IDENTITY, "without a key, only one request can be read, by its fingerprint");
    struct page *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return ERR_NOMEM;

    p->txn = t;
    p->who = who;
    p->request = m;
    p->now_ms = now_ms;

    int rc = each_row(t, bytes_compare(m->after, m->prefix) > 0 ? m->after : m->prefix, add_to_page, p);
    if (rc == 0)
        rc = copy_page(p, ret, err);
    free(p);
    return rc;
}

/* ---- the summary */

struct reader_row { /* It has only byte arrays, so it is its own encoding. */
    uint8_t key[KEY_LEN], sender[KEY_LEN], author[KEY_LEN], expires[8];
};

struct summing {
    struct store_txn *txn;
    struct join_index *index;
    bool lacks_memory;
    uint64_t now_ms;
    struct item_summary summary;
    struct buf keys;
    struct bytes change;      /* the topic of the last change */
    uint64_t oldest_other_ms; /* summary.oldest_change_ms without that change */
};

/* Returns UINT64_MAX unless the item is a change, which is named by its hash and has a date. */
static uint64_t date_of_change(const struct row *r)
{
    static const char key[] = "\ncreated: ";
    char topic[CHANGE_TOPIC_LEN + 1] = "change/", date[CLOCK_TEXT_LEN + 1] = "";
    hex_encode(BYTES(r->hash.p, HASH_LEN / 2), topic + strlen(topic));
    if (!bytes_is(r->topic, topic) || r->body.len < CHANGE_HEAD_LEN + CLOCK_TEXT_LEN)
        return UINT64_MAX;

    uint64_t ms = 0;
    const char *line = memmem(r->body.p, CHANGE_HEAD_LEN, key, strlen(key));
    if (line != NULL)
        memcpy(date, line + strlen(key), CLOCK_TEXT_LEN);
    return clock_parse(date, &ms) == 0 ? ms : UINT64_MAX;
}

/* The marks that close a change follow it in the table. They count whoever has sent them (see README.md). */
static void track_oldest_change(struct summing *s, const struct row *r)
{
    const uint64_t date_ms = date_of_change(r);
    if (date_ms != UINT64_MAX) {
        s->change = r->topic;
        s->oldest_other_ms = s->summary.oldest_change_ms;
        s->summary.oldest_change_ms = min_u64(s->oldest_other_ms, date_ms);
    }

    const bool is_attached =
        r->topic.len > CHANGE_TOPIC_LEN && bytes_equal(BYTES(r->topic.p, CHANGE_TOPIC_LEN), s->change);
    if (is_attached && (has_part(r, s->change, "/finished") || has_part(r, s->change, "/cancelled")))
        s->summary.oldest_change_ms = s->oldest_other_ms;
}

static bool names_requests(const struct row *r)
{
    return r->topic.len > CHANGE_TOPIC_LEN && bytes_start_with(r->topic, "change/") &&
           has_part(r, BYTES(r->topic.p, CHANGE_TOPIC_LEN), "/requests");
}

static bool add_to_summary(void *arg, const struct row *r)
{
    struct summing *s = arg;
    const bool is_anonymous = r->account.pool == ITEM_POOL_ANONYMOUS;
    if (is_anonymous)
        s->lacks_memory |= add_to_index(s->index, r) == ERR_NOMEM;
    if (r->expires_ms <= s->now_ms)
        return true;

    if (is_anonymous) {
        s->summary.first_expiry_ms =
            min_u64(s->summary.first_expiry_ms, max_u64(r->expires_ms, s->now_ms + ITEM_SWEEP_MS));
        return true;
    }

    track_oldest_change(s, r);
    if (names_requests(r) && !is_finished(s->txn, r->topic))
        join_index_add_names(s->index, r->body);
    buf_put(&s->keys, r->key);
    s->summary.first_expiry_ms = min_u64(s->summary.first_expiry_ms, r->expires_ms);

    for (size_t at = 0; at < r->readers.len; at += KEY_LEN) {
        buf_put(&s->summary.readers, BYTES(r->readers.p + at, KEY_LEN));
        buf_put(&s->summary.readers, BYTES_OF(r->account.id));
        buf_put(&s->summary.readers, r->author);
        buf_u64be(&s->summary.readers, r->expires_ms);
    }
    return true;
}

static int compare_readers(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct reader_row));
}

int item_store_summarize(struct store_txn *t, struct join_index *x, uint64_t now_ms, struct item_summary *ret)
{
    struct summing s = {.txn = t, .index = x, .now_ms = now_ms, .summary.first_expiry_ms = UINT64_MAX};
    s.summary.oldest_change_ms = UINT64_MAX;
    struct buf *readers = &s.summary.readers;
    buf_init(&s.keys, SUMMARY_MAX);
    buf_init(readers, SUMMARY_MAX);
    join_index_clear(x);

    int rc = each_row(t, BYTES_NONE, add_to_summary, &s);
    if (rc == 0 && (s.lacks_memory || !buf_ok(&s.keys) || !buf_ok(readers)))
        rc = ERR_NOMEM;
    sha256(buf_view(&s.keys), s.summary.digest);
    buf_done(&s.keys);
    if (rc != 0) {
        buf_done(readers);
        return rc;
    }

    join_index_finish(x);
    if (readers->len > 0)
        qsort(readers->p, readers->len / sizeof(struct reader_row), sizeof(struct reader_row), compare_readers);
    *ret = s.summary;
    return 0;
}

bool item_store_has_reader(const struct item_summary *s, const uint8_t key[KEY_LEN], uint64_t now_ms,
                           bool (*may_invite)(const void *arg, const uint8_t *key), const void *arg)
{
    const struct reader_row *rows = (const struct reader_row *)s->readers.p;
    size_t count = s->readers.len / sizeof(*rows), low = 0, high = count;
    uint8_t now[8];
    u64be_put(now_ms, now);

    while (low < high) { /* finds this key's first row */
        size_t middle = low + (high - low) / 2;
        if (memcmp(rows[middle].key, key, KEY_LEN) < 0)
            low = middle + 1;
        else
            high = middle;
    }

    for (size_t i = low; i < count && memcmp(rows[i].key, key, KEY_LEN) == 0; i++) {
        const struct reader_row *r = &rows[i];
        bool expires_last = i + 1 == count || memcmp(r, r + 1, offsetof(struct reader_row, expires)) != 0;
        const bool is_valid = expires_last && memcmp(r->expires, now, sizeof(now)) > 0;
        if (is_valid && may_invite(arg, r->sender) && may_invite(arg, r->author))
            return true;
    }
    return false;
}
