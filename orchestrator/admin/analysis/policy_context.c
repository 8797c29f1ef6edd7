/* policy_context: reads policies and drafts; collects roster, root, inventory, status and envelopes. */
#include "orchestrator/admin/analysis/policy_context.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/normalize.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "common/documents/repair.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/base/spec.h"
#include "orchestrator/admin/base/template.h"
#include "orchestrator/client/path.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DRAFT_NETWORK "draft.example"
#define DRAFT_LIFE_MS (90 * DAY_MS)

/* ---- drafts */

struct filling {
    struct template_values values;
    struct arena memory; /* of their texts */
};

static int add_value(struct filling *d, struct bytes name, struct bytes value, struct err *err)
{
    char *both = alloc_in(&d->memory, 1, name.len + value.len + 2);

    memcpy(both, name.p, name.len);
    memcpy(both + name.len + 1, value.p, value.len);
    return template_add(&d->values, both, both + name.len + 1, err);
}

/* Adds a placeholder key for each @owner:NAME@ or @approver:NAME@. No one has its private half. */
static int add_placeholder_keys(struct filling *d, const char *text, const char *begin, struct err *err)
{
    for (const char *at = text; (at = strstr(at, begin)) != NULL; at++) {
        const char *name = at + strlen(begin);
        struct bytes whole = BYTES(at + 1, strcspn(at + 1, "@\n"));
        struct note_key key = {.name = ""};
        words_copy_bytes(key.name, sizeof(name_text), BYTES(name, strcspn(name, "@\n")));
        sha256(whole, key.public);

        CLEANUP(buf_done) struct buf vkey = {.max = 1024};
        note_key_text(&key, &vkey);
        if (!buf_ok(&vkey))
            return err_nomem(err);
        TRY(add_value(d, whole, buf_view(&vkey), err));
    }
    return 0;
}

static int add_values(struct filling *d, const struct policy_context *s, const char *text, struct err *err)
{
    for (size_t i = 0; i < s->set.count; i++) { /* the first value of a name counts */
        const char *given = s->set.at[i], *equals = strchr(given, '=');
        if (equals == NULL)
            return err_set(err, ERR_USAGE, "--set: '%s' is not NAME=VALUE", given);
        TRY(add_value(d, BYTES(given, (size_t)(equals - given)), bytes_str(equals + 1), err));
    }

    TRY(template_add(&d->values, "network", DRAFT_NETWORK, err));
    TRY(add_value(d, bytes_str("issued"), bytes_str(time_text(s->now_ms).text), err));
    TRY(add_value(d, bytes_str("expires"), bytes_str(time_text(s->now_ms + DRAFT_LIFE_MS).text), err));

    TRY(add_placeholder_keys(d, text, "@owner:", err));
    return add_placeholder_keys(d, text, "@approver:", err);
}

/* A text that nodes could parse unchanged is not a draft, even if its comments contain placeholders. */
static bool is_draft(const char *text)
{
    CLEANUP(buf_done) struct buf file = {0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    char said[USER_TEXT_NOTICE_MAX];
    if (text == NULL || (strstr(text, "@network@") == NULL && strstr(text, "@issued@") == NULL))
        return false;

    int rc = user_text_parse(bytes_str(text), "", &file, said, &d, &(struct err){.code = 0});
    return rc != 0;
}

/* Other files stay as they are. */
static int fill_draft(const struct policy_context *s, struct buf *file, struct err *err)
{
    struct filling d = {.values.count = 0};
    CLEANUP(buf_done) struct buf plain;
    const char *text = normalize_text(buf_view(file), &plain, NULL, NULL) == 0 ? buf_cstr(&plain) : NULL;
    int rc = 0;

    if (is_draft(text)) {
        file->len = 0;
        rc = add_values(&d, s, text, err);
        if (rc == 0)
            rc = template_fill(buf_view(&plain), &d.values, file, err);
    }

    arena_done(&d.memory);
    return rc;
}

/* ---- the policy */

static int read_in_force(const struct policy_context *s, const char *name, struct buf *ret_file, struct err *err)
{
    CLEANUP(loader_close) struct loader l;
    int rc = loader_open(&(struct loader_source){.config = cli_config(s->config), .accepts_minority = true}, &l, err);
    const struct document *policy = rc == 0 ? shelf_policy_in_force(l.shelf, bytes_str(name)) : NULL;

    buf_init(ret_file, NOTE_MAX);
    if (rc != 0)
        rc = err_wrap(err, rc, "there is no file %s, and the network's policies cannot be read", name);
    else if (policy == NULL)
        rc = err_set(err, ERR_CONFIG, "there is no file %s, and no policy of that name is in force", name);
    else
        buf_put(ret_file, policy->note);

    return rc;
}

static bool is_policy_name(const char *operand)
{
    const bool is_file = access(operand, F_OK) == 0 && !path_is_directory(operand);
    return !is_file && name_ok(bytes_str(operand)) && !policy_draft_has_extension(operand);
}

/* A text with a version and both dates is read as it would be signed. Any other is read as `plan` reads it. */
static int parse(struct policy_context *s, struct bytes file, const char *path, struct buf *ret_text,
                 struct document **ret, struct err *err)
{
    struct policy_draft draft;
    char said[USER_TEXT_NOTICE_MAX];
    s->has_assumed_version = policy_draft_read(file, path, &draft, &(struct err){.code = 0}) == 0 && !draft.is_complete;
    policy_draft_warn_of_start(&draft, path, s->now_ms);

    if (s->last_lifetime_ms != 0)
        draft.lifetime_ms = s->last_lifetime_ms;

    int rc;
    if (s->has_assumed_version)
        rc = policy_draft_document(&draft, path, s->last_version + 1, s->now_ms, ret, err);
    else
        rc = precheck_read(file, path, ret_text, said, ret, err);
    policy_draft_done(&draft);

    TRY(rc);

    if (s->has_assumed_version) {
        buf_init(ret_text, DOCUMENT_MAX);
        buf_put(ret_text, (*ret)->text);
    }
    s->last_version = (*ret)->version;
    s->last_lifetime_ms = policy_end_ms(*ret) == 0 ? lifetime_of(*ret) : 0;
    return 0;
}

int policy_context_read_policy(struct policy_context *s, const char *path, struct buf *ret_file, struct document **ret,
                               struct err *err)
{
    struct buf file, text = {.p = NULL};
    struct document *d = NULL;
    if (s->now_ms == 0)
        s->now_ms = cli_now_s_ms();

    int rc;
    if (is_policy_name(path))
        rc = read_in_force(s, path, &file, err);
    else
        rc = file_read(path, NOTE_MAX, &file, err);
    if (rc == 0 && fill_draft(s, &file, err) != 0)
        rc = err_wrap(err, err->code, "%s", path);
    if (rc == 0)
        rc = parse(s, buf_view(&file), path, &text, &d, err);
    if (rc == 0 && d->type != DOCUMENT_POLICY)
        rc = err_set(err, ERR_USAGE, "%s is not a policy: its type is %s", path, document_type_name(d->type));

    buf_done(&file);
    if (ret_file != NULL)
        *ret_file = text;
    else
        buf_done(&text);

    if (rc == 0)
        *ret = d;
    else
        document_unref(d);
    return rc;
}

/* ---- the network */

static bool is_wanted(const struct policy_context *s, const char *network)
{
    return str_equal(network, s->policy->network) || str_equal(s->policy->network, DRAFT_NETWORK);
}

static void shape_of(const struct envelope *e, uint8_t ret[HASH_LEN])
{
    CLEANUP(buf_done) struct buf words = {.max = DOCUMENT_MAX};
    buf_printf(&words, "%s %d%d%d ", e->operation, e->is_hybrid, e->was_classical, (int)e->key.use);
    buf_put(&words, BYTES_OF(e->owner));
    buf_put(&words, BYTES_OF(e->policy_hash));
    buf_printf(&words, "%d %zu ", e->key.use != KEY_USE_NONE, e->recovery.count);

    for (size_t i = 0; i < e->stage_count; i++) {
        const struct envelope_stage *stage = &e->stages[i];
        buf_printf(&words, "%s/%s %u %zu ", envelope_template_of(e, i), stage->name, stage->need, stage->count);
        for (const struct envelope_member *m = stage->members; m < stage->members + stage->count; m++) {
            buf_printf(&words, "%s ", m->node);
            buf_u64be(&words, m->profile);
            buf_put(&words, BYTES_OF(m->seal));
        }
    }

    for (size_t i = 0; i < e->repairs.count; i++) /* these nodes keep their shares */
        buf_printf(&words, "%s ", e->repairs.records[i].member.node);

    sha256(buf_ok(&words) ? buf_view(&words) : BYTES_OF(e->id), ret); /* without memory it is like no other */
}

static int of_other_network(const struct policy_context *s, const char *path, const char *network, struct err *err)
{
    return err_set(err, ERR_USAGE, "%s belongs to network %s, but the policy belongs to %s", path, network,
                   s->policy->network);
}

static void add_to_group(struct policy_context *s, struct document *envelope)
{
    struct envelope_group own = {.count = 1};
    shape_of(&envelope->envelope, own.shape);
    size_t i = s->group_count < POLICY_CONTEXT_GROUPS_MAX / 4 ? s->group_count : 0;
    while (i < s->group_count && !hash_equal(s->groups[i].shape, own.shape))
        i++;
    if (i == POLICY_CONTEXT_GROUPS_MAX) {
        s->unchecked_count++;
        return;
    }

    s->envelope_count++;
    if (i < s->group_count) {
        s->groups[i].count++;
        return;
    }

    own.envelope = document_ref(envelope);
    s->groups[s->group_count++] = own;
}

static int keep_envelope(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct policy_context *s = arg;
    if (e->path != NULL && !is_wanted(s, e->document->network))
        return of_other_network(s, e->path, e->document->network, err);

    CLEANUP_POINTER(document_unref) struct document *effective = NULL;
    if (repair_apply(e->document, s->roster_document, s->status, &effective) != 0)
        return err_nomem(err);
    add_to_group(s, effective);
    return 0;
}

static void keep(void *arg, struct document *d)
{
    struct policy_context *s = arg;
    struct document **const places[DOCUMENT_TYPE_COUNT] = {[DOCUMENT_ROOT] = &s->root,
                                                           [DOCUMENT_ROSTER] = &s->roster_document,
                                                           [DOCUMENT_INVENTORY] = &s->inventory,
                                                           [DOCUMENT_STATUS] = &s->status};
    if (places[d->type] != NULL)
        (void)document_keep_newest(places[d->type], d);
}

static int add_config(struct policy_context *s, struct err *err)
{
    CLEANUP(loader_close) struct loader shelf = {0};
    const char *path = cli_config(s->config);
    TRY(loader_open(&(struct loader_source){.config = path, .accepts_minority = true}, &shelf, err));
    if (!is_wanted(s, shelf.config->network))
        return of_other_network(s, path, shelf.config->network, err);

    TRY(envelope_index_add(&s->envelopes, &shelf, ENVELOPE_INDEX_SHELF, err));
    shelf_each(shelf.shelf, keep, s);
    if (s->wants_history)
        access_history_fetch(shelf.remote, &s->history);
    return 0;
}

static int add_file(struct policy_context *s, const struct folder_file *file, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (file->claim.type == DOCUMENT_CHAIN || file->claim.type == DOCUMENT_POLICY)
        return 0;
    if (!is_wanted(s, file->claim.network))
        return of_other_network(s, file->path, file->claim.network, err);

    TRY(loader_parse(file, &d, err));
    keep(s, d);
    return 0;
}

static int add_documents(struct policy_context *s, struct err *err)
{
    const struct loader_source source = {
        .mode = LOADER_UNVERIFIED, .paths = s->documents.at, .path_count = s->documents.count};
    CLEANUP(loader_close) struct loader named = {0};
    TRY(loader_open(&source, &named, err));

    for (size_t i = 0; i < s->documents.count; i++)
        TRY(envelope_index_add_path(&s->envelopes, s->documents.at[i], err));
    for (size_t i = 0; i < named.files.count; i++)
        TRY(add_file(s, named.files.at[i], err));
    return 0;
}

static int add_spec(struct policy_context *s, struct err *err)
{
    struct spec *spec = alloc_zeroed(1, sizeof(*spec));
    s->planned.nodes = alloc_zeroed(SPEC_NODES_MAX, sizeof(*s->planned.nodes));
    int rc = spec_load(s->spec, spec, err);

    for (size_t i = 0; rc == 0 && i < spec->node_count; i++) {
        const struct spec_node *from = &spec->nodes[i];
        struct roster_node *n = &s->planned.nodes[s->planned.count++];
        WORDS_COPY(n->name, from->name);
        WORDS_COPY(n->region, from->region);
        WORDS_COPY(n->operator_, from->operator_);
        WORDS_COPY(n->vendor, from->vendor[0] != '\0' ? from->vendor : "softhsm");
        n->roles = (from->hsm ? NODE_HSM : NODE_CONFIG) | (from->mirror ? NODE_MIRROR : 0);
        n->profile = from->hsm;
        sha256(bytes_str(n->name), n->seal); /* nodes are told apart by their keys too */
    }
    free(spec);
    return rc;
}

int policy_context_load(struct policy_context *s, const struct document *policy, struct err *err)
{
    s->policy = policy;
    s->envelopes = (struct envelope_index){.policy = policy->name, .is_quiet = s->json};
    s->groups = alloc_zeroed(POLICY_CONTEXT_GROUPS_MAX, sizeof(*s->groups));

    if (s->config != NULL)
        TRY(add_config(s, err));
    else if (s->spec == NULL && s->documents.count == 0)
        (void)!add_config(s, &(struct err){.code = 0});

    TRY(add_documents(s, err));
    TRY(envelope_index_each(&s->envelopes, NULL, NULL, keep_envelope, s, err));

    if (s->spec != NULL) {
        TRY(add_spec(s, err));
        s->roster = &s->planned;
    } else {
        s->roster = s->roster_document != NULL ? &s->roster_document->roster : NULL;
    }
    return 0;
}

void policy_context_warn_unchecked(const struct policy_context *s, enum topic topic, struct diagnostics *r)
{
    if (s->unchecked_count > 0)
        diagnostics_warn(r, topic, "unjudged", "",
                         "%zu envelopes were not checked, because the policy's envelopes are sealed in more than %u "
                         "different ways; check them in batches with --documents",
                         s->unchecked_count, POLICY_CONTEXT_GROUPS_MAX);
}

struct description policy_context_name_group(const struct envelope_group *g, bool with_operation)
{
    const struct document *d = g->envelope;
    struct description who = printed_text("%s", printed_secret(d));

    if (with_operation)
        description_add(&who, " ", "(%s)", d->envelope.operation);
    if (g->count > 1)
        description_add(&who, ", ", "and %zu more like it,", g->count - 1);
    return who;
}

void policy_context_done(struct policy_context *s)
{
    document_unref(s->root);
    document_unref(s->inventory);
    document_unref(s->status);
    document_unref(s->roster_document);
    while (s->group_count > 0)
        document_unref(s->groups[--s->group_count].envelope);
    free(s->groups);
    access_history_done(&s->history);
    envelope_index_done(&s->envelopes);
    free(s->planned.nodes);
}
