/* plan_policies: reads the directory of drafts, and gives each of them the next version and new dates. */
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/normalize.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/time_zones.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/base/words.h"
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define HEAD_LINES 3u /* enfilade, network and name, which draft_convert puts first */

struct policy_file *plan_find_policy(const struct planning *p, const char *name)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (p->policies[i].document != NULL && strcmp(p->policies[i].document->name, name) == 0)
            return &p->policies[i];
    return NULL;
}

bool plan_policy_differs(const struct planning *p, const struct policy_file *draft)
{
    const struct document *newest = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(draft->document->name));
    struct draft body = {0};
    bool differs = newest == NULL || policy_body_convert(newest->text, &body, &(struct err){.code = 0}) != 0 ||
                   !bytes_equal(buf_view(&body.text), buf_view(&draft->body));
    draft_done(&body);
    return differs;
}

/* ---- one draft */

/* Inserts version, issued and expires after the head, and keeps the positions in step with the lines. */
static void add_version(const struct planning *p, const struct draft *body, uint64_t version, struct draft *ret)
{
    static const struct draft_position added[3] = {{1, 1}, {1, 1}, {1, 1}};
    struct cursor lines = {buf_view(&body->text)}, places = {buf_view(&body->places)};
    char issued[CLOCK_TEXT_LEN + 1], expires[CLOCK_TEXT_LEN + 1];
    struct bytes line, place;
    buf_init(&ret->text, DOCUMENT_MAX);
    buf_init(&ret->places, body->places.max);
    for (size_t i = 0; i < HEAD_LINES && cursor_line(&lines, &line) == 0; i++) {
        buf_put(&ret->text, BYTES(line.p, line.len + 1));
        if (cursor_take(&places, sizeof(*added), &place) == 0)
            buf_put(&ret->places, place);
    }
    clock_text(p->now_ms, issued);
    clock_text(p->now_ms + CHANGE_POLICY_LIFETIME_MS, expires);
    buf_printf(&ret->text, "version: %" PRIu64 "\nissued: %s\nexpires: %s\n", version, issued, expires);
    buf_put(&ret->places, BYTES_OF(added));
    buf_put(&ret->text, lines.left);
    buf_put(&ret->places, places.left);
}

static int read_policy_name(const struct planning *p, struct bytes body, const char *path, name_text ret,
                            struct err *err)
{
    char type[32], network[NAME_MAX_LEN + 1];
    const struct yaml_claim claims[] = {
        {"enfilade", type, sizeof(type)}, {"network", network, sizeof(network)}, {"name", ret, sizeof(name_text)}};
    if (yaml_claims(body, claims, sizeof(claims) / sizeof(claims[0]), err) != 0)
        return err_wrap(err, ERR_CONFIG, "%s", path);
    if (strcmp(type, "policy/v1") != 0 || ret[0] == '\0' || strcmp(network, p->file->network) != 0)
        return err_set(err, ERR_CONFIG, "%s: a policy needs `enfilade: policy/v1`, `network: %s` and a `name`", path,
                       p->file->network);
    return 0;
}

static int parse_next(const struct planning *p, const struct draft *body, const char *path, struct document **ret,
                      struct err *err)
{
    struct draft next;
    name_text name;
    TRY(read_policy_name(p, buf_view(&body->text), path, name, err));
    const struct policy_file *other = plan_find_policy(p, name);
    const struct document *newest = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(name));
    if (other != NULL)
        return err_set(err, ERR_CONFIG, "%s and %s both describe policy %s", other->path.text, path, name);
    add_version(p, body, restore_floor_next(p->live->shelf, newest != NULL ? newest->version : 0), &next);
    int rc = buf_ok(&next.text) && buf_ok(&next.places) ? time_zones_write(&next.text, path, NULL, err)
                                                        : err_set(err, ERR_CONFIG, "%s is too long", path);
    if (rc == 0)
        rc = document_parse(buf_view(&next.text), path, ret, err);
    if (rc == 0)
        rc = draft_attach(*ret, buf_view(&next.places), err);
    else
        draft_locate(buf_view(&next.places), err);
    draft_done(&next);
    return rc == ERR_FORMAT ? err->code = ERR_CONFIG : rc;
}

static int convert(struct bytes text, const char *path, struct draft *ret, struct err *err)
{
    struct buf plain;
    int rc = normalize_text(text, &plain, NULL, err);
    if (rc == 0)
        rc = policy_body_convert(buf_view(&plain), ret, err);
    buf_done(&plain);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, ERR_CONFIG, "%s is not a policy; its first line must be `enfilade: policy/v1`", path);
    return rc == 0 ? 0 : err_wrap(err, rc == ERR_NOMEM ? rc : ERR_CONFIG, "%s", path);
}

int plan_add_policy(struct planning *p, const char *path, struct bytes text, struct err *err)
{
    struct draft body = {0};
    if (p->policy_count == SHELF_POLICIES_MAX)
        return err_set(err, ERR_CONFIG, "a network has at most %d policies", SHELF_POLICIES_MAX);
    struct policy_file *draft = &p->policies[p->policy_count++];
    words_copy(draft->path.text, sizeof(draft->path.text), path);
    int rc = convert(text, path, &body, err);
    if (rc == 0)
        rc = parse_next(p, &body, path, &draft->document, err);
    draft->body = body.text;
    buf_done(&body.places);
    if (rc != 0 || !plan_policy_differs(p, draft))
        return rc;
    TRY(precheck_document(draft->document, path, err));
    return precheck_names(draft->document, path, &plan_final_roster(p)->roster, &plan_final_root(p)->root, err);
}

/* ---- the directory */

static int is_draft(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return entry->d_name[0] != '.' && dot != NULL && (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0);
}

static int read_draft(struct planning *p, const char *path, struct err *err)
{
    struct buf text;
    int rc = file_read(path, DOCUMENT_MAX, &text, err);
    if (rc == 0)
        rc = plan_add_policy(p, path, buf_view(&text), err);
    buf_done(&text);
    return rc;
}

static bool has_policies(const struct planning *p)
{
    for (size_t i = 0; i < p->status->status.document_count; i++)
        if (p->status->status.documents[i].type == DOCUMENT_POLICY)
            return true;
    return false;
}

int plan_read_policies(struct planning *p, struct err *err)
{
    const struct path directory = network_file_path(p->options->path, p->file->policies);
    struct dirent **entries = NULL;
    p->policies = arena_alloc(&p->memory, SHELF_POLICIES_MAX, sizeof(*p->policies));
    if (p->policies == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    int count = scandir(directory.text, &entries, is_draft, alphasort), rc = 0;
    /* In a network with policies, a mistyped directory would halt them all. */
    if (count < 0 && (errno != ENOENT || has_policies(p)))
        return file_fault(directory.text, errno, "read", err);
    for (int i = 0; i < count; i++) {
        if (rc == 0)
            rc = read_draft(p, path_in(directory.text, entries[i]->d_name).text, err);
        free(entries[i]);
    }
    free(entries);
    return rc;
}
