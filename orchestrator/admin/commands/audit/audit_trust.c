/* audit_trust: takes the log keys, mirrors and quorums from policy files or from rosters. */
#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>
#include <string.h>

static int read_policy(const char *path, struct buf *ret_text, struct policy_file *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0};
    TRY(file_read(path, POLICY_FILE_MAX, &file, err));

    TRY(normalize_text(buf_view(&file), ret_text, NULL, err));
    if (ret_text->len > 0 && ret_text->p[ret_text->len - 1] != '\n')
        buf_str(ret_text, "\n");
    return policy_file_parse(buf_view(ret_text), ret, err);
}

int audit_trust_read(const char *path, struct buf *ret_text, struct policy_file *ret, struct err *err)
{
    *ret_text = (struct buf){0};
    int rc = cli_value(read_policy(path, ret_text, ret, err), err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}

static void make_room(struct audit_trust *t, size_t more)
{
    t->logs = alloc_resize(t->logs, t->count + more + 1, sizeof(*t->logs));
}

static int add_policy(struct audit_trust *t, const char *path, struct err *err)
{
    struct policy_file file = {.log_count = 0};
    CLEANUP(buf_done) struct buf text = {0};
    TRY(audit_trust_read(path, &text, &file, err));

    make_room(t, file.log_count);
    for (size_t i = 0; i < file.log_count; i++) {
        const struct audit_log *known = NULL;
        if (audit_trust_find(t, file.log[i].name, &known, NULL) == 0)
            return err_set(err, ERR_USAGE,
                           "%s: this is a second policy for %s; give only the one that applied at the time in question",
                           path, file.log[i].name);
        t->logs[t->count++] = (struct audit_log){.log = file.log[i], .quorum = file.quorum, .demanded = true};
    }
    return 0;
}

/* Adds the logs that t does not have yet. */
static void add_roster(struct audit_trust *t, const struct document *roster)
{
    make_room(t, roster->roster.count);
    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++) {
        struct mirrors mirrors;
        const struct audit_log *known = NULL;
        if ((n->roles & NODE_HSM) == 0 || audit_trust_find(t, n->log.name, &known, NULL) == 0)
            continue;

        mirrors.count = roster_mirrors(roster, bytes_str(n->name), mirrors.key);
        t->logs[t->count] = (struct audit_log){.log = n->log};
        quorum_of_mirrors(&mirrors, &t->logs[t->count++].quorum);
    }
}

int audit_trust_write_policy(const struct document *roster, const char *node, enum audit_level level, struct buf *ret,
                             struct err *err)
{
    const struct roster_node *n = roster_find(roster, bytes_str(node));
    unsigned long long version = roster->version;
    struct mirrors mirrors;
    if (n == NULL || (n->roles & NODE_HSM) == 0)
        return err_set(err, ERR_NOT_FOUND, "roster version %llu has no log of %s", version, node);

    mirrors.count = roster_mirrors(roster, bytes_str(node), mirrors.key);
    mirrors_policy_for(&n->log, &mirrors, level, ret);
    if (!buf_ok(ret))
        return err_nomem(err);
    if (mirrors.count == 0)
        return err_set(err, ERR_QUORUM, "roster version %llu has no mirrors for %s", version, node);
    return 0;
}

static int load_policies(const struct audit_given *g, struct audit_trust *ret, struct err *err)
{
    *ret = (struct audit_trust){.count = 0};
    for (size_t i = 0; i < g->policies.count; i++)
        TRY(add_policy(ret, g->policies.at[i], err));
    return 0;
}

int audit_trust_in_force(const struct audit_given *g, struct loader *shelf, struct audit_trust *ret, struct err *err)
{
    if (g->policies.count > 0)
        return load_policies(g, ret, err);

    CLEANUP(history_done) struct history h = {0};
    TRY(history_load(shelf, &h, err));
    if (h.newer_roster.code != 0)
        (void)fprintf(stderr, "enfilade: this is checked against an outdated roster: %s\n", h.newer_roster.text);

    *ret = (struct audit_trust){.count = 0};
    add_roster(ret, h.roster);
    return 0;
}

struct audit_trust audit_trust_history(const struct history *h)
{
    struct audit_trust t = {.count = 0};
    add_roster(&t, h->roster);
    for (size_t i = h->rosters.count; i-- > 0;)
        add_roster(&t, h->rosters.at[i]);
    return t;
}

int audit_trust_gather(const struct audit_given *g, struct loader *shelf, struct history *ret_history,
                       struct audit_trust *ret, struct err *err)
{
    if (g->policies.count > 0)
        return load_policies(g, ret, err);

    TRY(history_load(shelf, ret_history, err));
    *ret = audit_trust_history(ret_history);
    return 0;
}

void audit_trust_done(struct audit_trust *t)
{
    free(t->logs);
    t->logs = NULL;
}

int audit_trust_find(const struct audit_trust *t, const char *origin, const struct audit_log **ret, struct err *err)
{
    for (size_t i = 0; i < t->count; i++)
        if (str_equal(t->logs[i].log.name, origin)) {
            *ret = &t->logs[i];
            return 0;
        }
    return err_set(err, ERR_NOT_FOUND, "none of the given policies or rosters has the log %s", origin);
}

int audit_trust_node(const struct audit_trust *t, const char *node, const struct audit_log **ret, struct err *err)
{
    struct bytes network, its_node;
    for (size_t i = 0; i < t->count; i++)
        if (checkpoint_origin_split(bytes_str(t->logs[i].log.name), &network, &its_node) && bytes_is(its_node, node)) {
            *ret = &t->logs[i];
            return 0;
        }
    return err_set(err, ERR_NOT_FOUND, "none of the given policies or rosters has a log of %s", node);
}

int audit_trust_fork(const struct audit_trust *t, struct bytes fork, struct fork_seen *ret, struct err *err)
{
    char author[NAME_MAX_LEN + 1];
    const struct audit_log *log = NULL;
    TRY(fork_author(fork, author, sizeof(author), err));
    TRY(audit_trust_node(t, author, &log, err));
    return fork_verify(fork, &log->log, ret, err);
}
