/* health_report: prints each node's answer and the worst case among them. */
#include "orchestrator/admin/commands/status/health_report.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/documents/expiry.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NAMES_MAX (128u * 1024u)

static int64_t margin_of(const struct msg_health *h)
{
    return (int64_t)(h->bears - h->lacks);
}

void health_report_init(struct health_report *sum)
{
    *sum = (struct health_report){.margin = 0};
    buf_init(&sum->in_host, NAMES_MAX);
}

void health_report_done(struct health_report *sum)
{
    buf_done(&sum->in_host);
}

static void add_name(struct buf *names, struct bytes node)
{
    char word[80];
    snprintf(word, sizeof(word), " %.*s,", PRINTF_BYTES(node));
    if (names->len == 0 || memmem(names->p, names->len, word, strlen(word)) == NULL)
        buf_str(names, word);
}

void health_report_add(struct health_report *sum, const struct msg_status *s, const struct msg_health *h)
{
    if (h == NULL)
        return;

    for (size_t i = 0; i < h->in_host.count; i++)
        add_name(&sum->in_host, h->in_host.at[i].text);

    /* A node counts itself as serving, so one that refuses overstates what the network still tolerates. */
    const bool is_overstated = obstacle_find(s, h).refuses == OBSTACLE_ALL && margin_of(h) >= 0;
    const bool is_worst = sum->margin_why[0] == '\0' || margin_of(h) < sum->margin;
    if (h->bears_why.len > 0 && !is_overstated && is_worst) {
        sum->margin = margin_of(h);
        WORDS_COPY_BYTES(sum->margin_why, h->bears_why);
    }
}

void health_report_print(const struct health_report *sum)
{
    if (sum->in_host.len > 0)
        printf("shares pass through the host's memory on%.*s which `shares: in_token` excludes\n",
               PRINTF_BYTES(sum->in_host));
    if (sum->margin < 0)
        printf("the network has %" PRId64 " more node failure%s than it tolerates: %s\n", -sum->margin,
               sum->margin == -1 ? "" : "s", sum->margin_why);
    else if (sum->margin_why[0] != '\0')
        printf("the network tolerates %" PRId64 " more node failure%s: %s\n", sum->margin, sum->margin == 1 ? "" : "s",
               sum->margin_why);
}

uint64_t health_report_counter(const struct msg_status *s, const char *name)
{
    for (size_t i = 0; i < s->counters.count; i++)
        if (bytes_is(s->counters.at[i].name, name))
            return s->counters.at[i].value;
    return 0;
}

uint64_t health_report_closed_secrets(const struct msg_status *s)
{
    return health_report_counter(s, "closed_secrets");
}

uint64_t health_report_backup_ms(const struct msg_status *s)
{
    return health_report_counter(s, "backup_time_ms");
}

struct description health_report_store_warning(const struct msg_status *s)
{
    struct description text = {""};
    const bool is_overfull = health_report_counter(s, "store_overfull") != 0;
    if (!is_overfull && health_report_counter(s, "store_cannot_prune") == 0)
        return text;

    const bool is_disk = health_report_counter(s, "store_limited_by_disk") != 0;
    description_add(&text, "", "has a store that is %" PRIu64 " %% full, %s. %s",
                    health_report_counter(s, "store_percent"),
                    is_overfull ? "which is more than pruning would leave" : "with nothing old enough to prune",
                    is_disk ? "Free space on its disk, or enlarge it"
                            : "Raise `limits.store_gib` in its node.yaml, and restart it");
    if (bytes_is(s->role, "hsm"))
        description_add(&text, ". ",
                        "Or have the administrators set or lower `retention_days`, without which the logs of former "
                        "nodes are never pruned (manual: Pruning). To find a workload that causes many entries, an "
                        "auditor runs `enfilade audit report --since "
                        "1h --out walks.html`");
    return text;
}

void health_report_print_node(const struct msg_status *s, const struct msg_health *h)
{
    const struct description store = health_report_store_warning(s);
    if (store.text[0] != '\0')
        printf("%-14s %s\n", "", store.text);
    if (health_report_closed_secrets(s) > 0)
        printf("%-14s published secrets that cannot be opened: %" PRIu64
               "; its diagnostic log lists them with their owners and the reasons\n",
               "", health_report_closed_secrets(s));

    if (h == NULL)
        return;
    if (h->unconfirmed.len > 0 && s->refuses.len == 0)
        printf("%-14s refuses some workloads: %.*s\n", "", PRINTF_BYTES(h->unconfirmed));
    for (size_t i = 0; i < h->left_out.count; i++)
        printf("%-14s skipped: %.*s\n", "", PRINTF_BYTES(h->left_out.at[i].text));
    if (h->left_out_count > h->left_out.count)
        printf("%-14s skipped: %" PRIu64 " more, which its diagnostic log lists\n", "",
               h->left_out_count - h->left_out.count);
}

static void put_health(struct json *j, const struct msg_health *h)
{
    json_number(j, "level", h != NULL ? h->level : 0);
    if (h == NULL)
        return;

    json_number(j, "network_level", h->network_level);
    json_open(j, "peers", '[');
    for (size_t i = 0; i < h->peers.count; i++) {
        json_open(j, NULL, '{');
        json_bytes(j, "node", h->peers.at[i].node);
        json_number(j, "level", h->peers.at[i].level);
        json_bytes(j, "release", h->peers.at[i].release);
        json_close(j, '}');
    }
    json_close(j, ']');

    if (h->bears_why.len > 0) {
        json_number(j, "bears", h->bears);
        json_number(j, "lacks", h->lacks);
        json_bytes(j, "bears_why", h->bears_why);
    }

    json_open(j, "shares_in_host", '[');
    for (size_t i = 0; i < h->in_host.count; i++)
        json_bytes(j, NULL, h->in_host.at[i].text);
    json_close(j, ']');

    json_bytes(j, "unconfirmed", h->unconfirmed);
    json_number(j, "left_out_count", h->left_out_count);
    json_open(j, "left_out", '[');
    for (size_t i = 0; i < h->left_out.count; i++)
        json_bytes(j, NULL, h->left_out.at[i].text);
    json_close(j, ']');
}

/* Holds copies of the message's strings, which have no NUL. */
struct ending {
    char type[NAME_MAX_LEN + 1], name[NAME_MAX_LEN + 1];
    struct expiry_item item;
};

static void take_ending(const struct msg_ending *m, struct ending *ret)
{
    WORDS_COPY_BYTES(ret->type, m->type);
    WORDS_COPY_BYTES(ret->name, m->name);
    ret->item = (struct expiry_item){ret->type, ret->name, m->version, m->expires_ms};
}

void health_report_print_endings(const struct msg_endings *m)
{
    struct clock clock = clock_system();
    for (size_t i = 0; i < m->endings.count; i++) {
        struct ending e;
        char words[EXPIRY_MESSAGE_MAX];
        take_ending(&m->endings.at[i], &e);
        expiry_message(&e.item, clock.now_ms(clock.arg), words);
        printf("%-14s %s\n", "", words);
    }
}

static void put_endings(struct json *j, const struct msg_endings *m, bool is_connected)
{
    json_open(j, "endings", '[');
    for (size_t i = 0; i < m->endings.count; i++) {
        struct ending e;
        char remedy[EXPIRY_REMEDY_MAX];
        take_ending(&m->endings.at[i], &e);
        if (is_connected)
            expiry_connected_remedy(&e.item, remedy);
        else
            expiry_remedy(&e.item, remedy);
        json_open(j, NULL, '{');
        json_text(j, "type", e.type);
        json_text(j, "name", e.name);
        json_number(j, "version", e.item.version);
        json_number(j, "expires_ms", e.item.expires_ms);
        json_text(j, "renew", remedy);
        json_close(j, '}');
    }
    json_close(j, ']');
}

void health_report_status_json(struct json *j, const struct msg_status *s, const struct msg_endings *endings,
                               bool is_connected, const struct msg_health *health)
{
    json_bytes(j, "node", s->node);
    json_bytes(j, "role", s->role);
    json_bytes(j, "version", s->version);
    json_bytes(j, "token", s->token);
    json_number(j, "uptime_ms", s->uptime_ms);
    json_number(j, "tree_size", s->tree_size);
    json_hex(j, "root_hash", s->root_hash);
    json_bytes(j, "ledger", s->ledger);
    json_bytes(j, "refuses", s->refuses);
    json_number(j, "status_expires_ms", s->status_expires_ms);

    json_open(j, "documents", '[');
    for (size_t i = 0; i < s->documents.count; i++) {
        json_open(j, NULL, '{');
        json_bytes(j, "type", s->documents.at[i].type);
        json_bytes(j, "name", s->documents.at[i].name);
        json_number(j, "version", s->documents.at[i].version);
        json_hex(j, "hash", s->documents.at[i].hash);
        json_close(j, '}');
    }
    json_close(j, ']');

    json_open(j, "counters", '{');
    for (size_t i = 0; i < s->counters.count; i++) {
        char name[NAME_MAX_LEN + 1];
        WORDS_COPY_BYTES(name, s->counters.at[i].name);
        json_number(j, name, s->counters.at[i].value);
    }
    json_close(j, '}');

    if (endings != NULL)
        put_endings(j, endings, is_connected);
    put_health(j, health);
}
