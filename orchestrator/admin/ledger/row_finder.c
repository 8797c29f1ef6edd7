/* row_finder: keeps the last page of rows from each node, and asks a node only when the earlier ones do not suffice. */
#include "orchestrator/admin/ledger/row_finder.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <stdlib.h>

/* An honest node sends a short page only at the end of its rows, so a node cannot delay the reader with many. */
#define SHORT_PAGE_ROWS 8u
#define SHORT_PAGES_MAX 16u

struct holder_page {
    struct message *answer;
    size_t next; /* the first of its rows that may still be wanted */
    unsigned short_count;
    bool is_over;
};

void row_finder_init(struct row_finder *f, const struct history *h, const char *author)
{
    *f = (struct row_finder){.history = h,
                             .author = author,
                             .question = {.with_inputs = SALTS_WITH_ENDINGS, .with_details = true},
                             .pages = alloc_zeroed(h->shelf->config->node_count + 1, sizeof(*f->pages))};
}

static void forget_decoded(struct row_finder *f)
{
    while (f->decoded_count > 0)
        message_free(f->decoded[--f->decoded_count]);
}

/* The part has been verified, so only a lack of memory makes this return NULL. */
static const struct message *decode(struct row_finder *f, enum message_type type, struct bytes packed)
{
    if (packed.len == 0 || message_unpack(type, packed, &f->decoded[f->decoded_count], NULL) != 0)
        return NULL;
    return f->decoded[f->decoded_count++];
}

void row_finder_done(struct row_finder *f)
{
    forget_decoded(f);
    for (size_t i = 0; f->pages != NULL && i < f->history->shelf->config->node_count; i++)
        message_free(f->pages[i].answer);
    free(f->pages);
    f->pages = NULL;
}

static struct message *ask(struct row_finder *f, size_t node, uint64_t from)
{
    const struct client_node *holder = &f->history->shelf->config->nodes[node];
    const bool is_author = str_equal(holder->node, f->author);
    struct message question = {MESSAGE_SALTS_GET, .salts_get = f->question}, *answer = NULL;
    question.salts_get.from = from;
    question.salts_get.author = bytes_str(f->author);

    struct err why = {0};
    int rc = node_access_ask(holder, &question, MESSAGE_SALTS, &answer, &why);
    if (rc != 0 && is_author)
        f->author_error = why;
    if (rc == 0 && (is_author || bytes_is(answer->salts.author, f->author)))
        return answer;

    message_free(answer);
    return NULL;
}

/* Returns this node's first row from the index on, or NULL if it has none. */
static const struct msg_salt *next_row(struct row_finder *f, size_t node, uint64_t index)
{
    struct holder_page *p = &f->pages[node];
    for (bool is_fresh = false; !p->is_over; is_fresh = true) {
        for (; p->answer != NULL && p->next < p->answer->salts.salts.count; p->next++)
            if (p->answer->salts.salts.at[p->next].index >= index)
                return &p->answer->salts.salts.at[p->next];

        p->is_over = is_fresh || p->short_count == SHORT_PAGES_MAX;
        message_free(p->answer);
        p->answer = p->is_over ? NULL : ask(f, node, index);
        p->next = 0;
        p->short_count += p->answer != NULL && p->answer->salts.salts.count < SHORT_PAGE_ROWS;
    }
    return NULL;
}

/* Records the parts that are false, and returns the others. */
static struct entry_row verify(const struct row_finder *f, const char *holder, const struct msg_entry *e,
                               const struct msg_salt *sent, struct found_row *to)
{
    struct entry_row row = entry_row_verify(f->history->shelf->config->network, e, sent);
    to->row.false_parts |= row.false_parts;
    if (row.false_parts != 0 && to->false_holder == NULL)
        to->false_holder = holder;
    if ((row.false_parts & ROW_APPROVALS) != 0)
        to->notes = sent->approvals;
    return row;
}

static void take(const struct row_finder *f, const char *holder, const struct msg_entry *e, const struct msg_salt *sent,
                 struct found_row *to)
{
    const struct entry_row row = verify(f, holder, e, sent, to);
    const uint8_t *details = to->row.views.details.p;
    (void)entry_row_merge(&to->row, &row);
    if (to->row.views.details.p == details)
        return;

    if (str_equal(holder, f->author))
        WORDS_COPY_BYTES(to->holders, sent->holders);
    else
        (void)entry_row_add_holder(sent->holders, holder, to->holders);
}

static void find_parts(struct row_finder *f, const struct msg_entry *e, unsigned needed, struct found_row *ret)
{
    const struct client_config *c = f->history->shelf->config;
    const struct client_node *author = node_access_find(c, f->author);
    unsigned answer_count = 0;

    for (size_t turn = 0; turn <= c->node_count && (needed & ~ret->row.parts) != 0; turn++) {
        const struct client_node *holder = turn == 0 ? author : &c->nodes[(f->first_holder + turn - 1) % c->node_count];
        if (holder == NULL || (turn > 0 && holder == author) || !node_access_exists(holder))
            continue;

        const struct msg_salt *sent = next_row(f, (size_t)(holder - c->nodes), e->index);
        const bool is_listed = sent != NULL && sent->index == e->index;
        if (is_listed)
            take(f, holder->node, e, sent, ret);
        answer_count += entry_is_grant(e) ? is_listed : sent != NULL;
        ret->is_hidden = ret->row.parts == 0 && (ret->is_hidden || (is_listed && node_access_owner() != NULL));

        const bool lacks_names = entry_is_grant(e) && (needed & ~ret->row.parts & ~(unsigned)ROW_INPUT) != 0;
        const bool has_heard_enough = answer_count >= 2 && (!lacks_names || ret->is_hidden);
        if (has_heard_enough || (is_listed && mutant("READER_NEXT_HOLDER")))
            return;
    }
}

/* ---- comparing what no entry commits to */

bool row_finder_is_rule(enum document_type type)
{
    return type == DOCUMENT_ROOT || type == DOCUMENT_ROSTER || type == DOCUMENT_INVENTORY || type == DOCUMENT_POLICY;
}

static bool needs_comparison(const struct row_finder *f, const struct msg_entry *e, const struct msg_entry_details *d)
{
    if (d->type.len > 0)
        return f->compares_rules && row_finder_is_rule(document_type_from(d->type));

    const bool is_proven = entry_is_grant(e) && d->device.len > 0;
    return !is_proven || f->compares_all;
}

static void add_version(struct row_finder *f, struct found_row *to, const char *holder, struct bytes packed)
{
    struct row_version *v = to->versions;
    while (v < to->versions + to->version_count && !bytes_equal(v->packed, packed))
        v++;

    if (v == to->versions + to->version_count) {
        const struct message *m =
            to->version_count < ROW_VERSIONS_MAX ? decode(f, MESSAGE_ENTRY_DETAILS, packed) : NULL;
        if (m == NULL)
            return;
        to->versions[to->version_count++] = (struct row_version){packed, .details = &m->entry_details};
    }

    const struct row_version before = *v;
    (void)entry_row_add_holder(bytes_str(before.holders), holder, v->holders);
}

static const char *operator_of(const struct row_finder *f, const char *node)
{
    const struct roster_node *listed = roster_find(f->history->roster, bytes_str(node));
    return listed != NULL ? listed->operator_ : node;
}

/* The details that were found become the first version. */
static void compare(struct row_finder *f, const struct msg_entry *e, struct found_row *io)
{
    const struct client_config *c = f->history->shelf->config;
    const char *first_operator = NULL;
    io->versions[io->version_count++] = (struct row_version){io->row.views.details, .details = io->details};
    io->has_one_operator = true;

    for (size_t i = 0; i < c->node_count; i++) {
        const char *holder = c->nodes[i].node;
        const struct msg_salt *sent = node_access_exists(&c->nodes[i]) ? next_row(f, i, e->index) : NULL;
        if (sent == NULL || sent->index != e->index)
            continue;

        const bool agrees = bytes_equal(sent->details, io->row.views.details);
        if (!agrees && (verify(f, holder, e, sent, io).parts & ROW_DETAILS) == 0)
            continue;

        add_version(f, io, holder, sent->details);
        if (first_operator == NULL)
            first_operator = operator_of(f, holder);
        io->has_one_operator &= str_equal(operator_of(f, holder), first_operator);
    }
}

void row_finder_find(struct row_finder *f, const struct msg_entry *e, unsigned needed, struct found_row *ret)
{
    *ret = (struct found_row){.row.views.index = e->index};
    forget_decoded(f);
    find_parts(f, e, needed, ret);

    const struct message *details = decode(f, MESSAGE_ENTRY_DETAILS, ret->row.views.details);
    const struct message *ending = decode(f, MESSAGE_REQUEST_ENDING, ret->row.views.ending);
    ret->details = details != NULL ? &details->entry_details : NULL;
    ret->ending = ending != NULL ? &ending->request_ending : NULL;
    if ((ret->row.parts & ROW_APPROVALS) != 0)
        ret->notes = ret->row.views.approvals;

    const bool has_details = details != NULL && (needed & ROW_DETAILS) != 0;
    if (has_details && needs_comparison(f, e, ret->details) && !mutant("READER_SECOND_OPINION"))
        compare(f, e, ret);
}
