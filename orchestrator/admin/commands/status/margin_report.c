/* margin_report: asks the local nodes for their envelopes' margins and merges the answers. */
#include "orchestrator/admin/commands/status/margin_report.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/status/exposure_report.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/control.h"
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANSWER_MAX 1024 /* a node that has more names the worst */
#define SHOWN 5
#define JSON_MAX ((size_t)64 * 1024 * 1024)

struct margin_list {
    struct msg_health_line lost[CLI_LIST_MAX + CONFIG_NODES_MAX];
    size_t lost_count;
    bool is_down[CONFIG_NODES_MAX];
    struct message *answers[CONFIG_NODES_MAX];
    size_t answer_count;
    struct msg_margin *at; /* views of the answers */
    size_t count;
};

static int64_t margin_of(const struct msg_margin *m)
{
    return (int64_t)(m->bears - m->lacks);
}

static int by_name(const struct msg_margin *a, const struct msg_margin *b)
{
    int order = memcmp(a->id.p, b->id.p, ENVELOPE_ID_LEN);
    return order != 0 ? order : memcmp(a->owner.p, b->owner.p, ED25519_PUBLIC_LEN);
}

static int worst_first(const void *x, const void *y)
{
    const struct msg_margin *a = x, *b = y;
    if (margin_of(a) != margin_of(b))
        return margin_of(a) < margin_of(b) ? -1 : 1;
    return a->lost.count != b->lost.count ? (int)b->lost.count - (int)a->lost.count : by_name(a, b);
}

static int newest_first(const void *x, const void *y)
{
    const struct msg_margin *a = x, *b = y;
    if (by_name(a, b) != 0)
        return by_name(a, b);
    if (a->generation != b->generation)
        return a->generation > b->generation ? -1 : 1;
    return worst_first(a, b);
}

static void margins_done(struct margin_list *s)
{
    while (s->answer_count > 0)
        message_free(s->answers[--s->answer_count]);
    free(s->at);
    s->at = NULL;
}

/* A node that refuses only this request, or whose socket belongs to another user, is not down. */
static bool is_down(const char *socket)
{
    struct message *status = control_get(socket, MESSAGE_STATUS_GET, MESSAGE_STATUS, NULL);
    bool answers = status != NULL;
    message_free(status);
    return !answers && (access(socket, W_OK) == 0 || errno != EACCES);
}

static void ask_all(const struct client_config *c, struct margin_list *s, struct err *err)
{
    const struct message question = {.type = MESSAGE_MARGINS_GET, .margins_get.lost = {s->lost, s->lost_count}};
    for (const struct client_node *n = c->nodes; n < c->nodes + c->node_count; n++) {
        bool *down = &s->is_down[n - c->nodes];
        if (n->control == NULL || *down)
            continue;

        int rc = control_ask(n->control, &question, MESSAGE_MARGINS, &s->answers[s->answer_count], err);
        s->answer_count += rc == 0;
        *down = rc == ERR_DEADLINE || (rc != 0 && is_down(n->control));
        if (*down)
            s->lost[s->lost_count++].text = bytes_str(n->node);
    }
}

static int merge(struct margin_list *s, struct err *err)
{
    size_t capacity = 1, count = 0;
    for (size_t i = 0; i < s->answer_count; i++)
        capacity += s->answers[i]->margins.margins.count;
    s->at = alloc_zeroed(capacity, sizeof(*s->at));

    for (size_t i = 0; i < s->answer_count; i++)
        for (size_t k = 0; k < s->answers[i]->margins.margins.count; k++) {
            const struct msg_margin *m = &s->answers[i]->margins.margins.at[k];
            if (m->id.len != ENVELOPE_ID_LEN || m->owner.len != ED25519_PUBLIC_LEN)
                return err_set(err, ERR_FORMAT, "a node names an envelope without its id or owner");
            s->at[count++] = *m;
        }

    /* Of each envelope, keep the newest version with its worst margin. */
    qsort(s->at, count, sizeof(*s->at), newest_first);
    for (size_t i = 0; i < count; i++)
        if (s->count == 0 || by_name(&s->at[s->count - 1], &s->at[i]) != 0)
            s->at[s->count++] = s->at[i];
    qsort(s->at, s->count, sizeof(*s->at), worst_first);
    return 0;
}

static int collect(const struct client_config *c, const struct cli_list *lost, struct margin_list *s, struct err *err)
{
    struct err last = {.text = "client.yaml names no control socket"};
    for (size_t i = 0; i < lost->count; i++)
        s->lost[s->lost_count++].text = bytes_str(lost->at[i]);
    ask_all(c, s, &last);
    if (s->lost_count > lost->count) { /* ask again: a configuration server does not notice failed nodes itself */
        margins_done(s);
        ask_all(c, s, &last);
    }

    if (s->answer_count == 0)
        return err_set(err, ERR_UNAVAILABLE, "no node answers here: %s", last.text);
    return merge(s, err);
}

static bool is_truncated(const struct margin_list *s)
{
    for (size_t i = 0; i < s->answer_count; i++)
        if (s->answers[i]->margins.margins.count >= ANSWER_MAX)
            return true;
    return false;
}

static void print_one(const struct msg_margin *m)
{
    printf("envelope %s (%.*s, version %" PRIu64 ") ", hex_text(m->id).text, PRINTF_BYTES(m->operation), m->generation);
    if (m->lacks > 0)
        printf("cannot be opened");
    else
        printf("tolerates %" PRIu64 " more node failure%s", m->bears, m->bears == 1 ? "" : "s");

    for (size_t i = 0; i < m->lost.count; i++)
        printf("%s %.*s", i == 0 ? "; it depends on" : ",", PRINTF_BYTES(m->lost.at[i].text));
    printf("\n");
}

static int put_all(const struct margin_list *s, const struct exposure_report *exposed)
{
    struct json j;
    struct buf b = {.max = JSON_MAX};
    json_start(&j, &b);
    json_open(&j, NULL, '[');

    for (const struct msg_margin *m = s->at; m < s->at + s->count; m++) {
        json_open(&j, NULL, '{');
        json_hex(&j, "id", m->id);
        json_hex(&j, "owner", m->owner);
        json_bytes(&j, "operation", m->operation);
        json_number(&j, "generation", m->generation);
        json_number(&j, "bears", m->bears);
        json_number(&j, "lacks", m->lacks);
        json_flag(&j, "exposed", exposure_report_has(exposed, m->owner, m->id));
        json_open(&j, "lost", '[');
        for (size_t i = 0; i < m->lost.count; i++)
            json_bytes(&j, NULL, m->lost.at[i].text);
        json_close(&j, ']');
        json_close(&j, '}');
    }

    json_close(&j, ']');
    buf_str(&b, "\n");
    return cli_print(&b);
}

void margin_report_summary(const struct client_config *c, const struct cli_list *lost)
{
    CLEANUP(margins_done) struct margin_list s = {.count = 0};
    const size_t count = collect(c, lost, &s, NULL) == 0 ? s.count : 0;

    size_t degraded = 0;
    for (size_t i = 0; i < count; i++) {
        if (s.at[i].lost.count == 0)
            continue;
        if (degraded < SHOWN)
            print_one(&s.at[i]);
        degraded++;
    }

    if (degraded > 0 && is_truncated(&s))
        printf("at least %zu envelopes lack a member (--envelopes lists the worst); if the node is lost permanently, "
               "run `enfilade reseal`\n",
               degraded);
    else if (degraded > 0)
        printf("%zu of %zu envelopes lack a member (--envelopes lists all); if the node is lost permanently, run "
               "`enfilade reseal`\n",
               degraded, count);
}

int margin_report_list(const struct client_config *c, const struct cli_list *lost, bool json)
{
    CLEANUP(exposure_report_done) struct exposure_report exposed = {.codes = {0}};
    exposure_report_query(&exposed, c);

    CLEANUP(margins_done) struct margin_list s = {.count = 0};
    struct err err = {0};
    int code = EXIT_DONE;
    if (collect(c, lost, &s, &err) != 0)
        code = cli_fail(&err, json);
    else if (json)
        code = put_all(&s, &exposed);

    assert(s.count == 0 || s.at != NULL);
    if (!json) {
        for (size_t i = 0; i < s.count; i++)
            print_one(&s.at[i]);
        exposure_report_print(&exposed, stdout);
    }

    if (is_truncated(&s))
        fprintf(stderr, "note: each node reports only its %d worst envelopes\n", ANSWER_MAX);
    if (code == EXIT_DONE && s.count > 0 && s.at[0].lacks > 0)
        code = EXIT_UNAVAILABLE;
    return code;
}
