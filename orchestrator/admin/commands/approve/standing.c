/* standing: finds the secret and the stage, checks the options against the policy, and divides the uses among the
 * members. */
#include "orchestrator/admin/commands/approve/standing.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/word_list.h"
#include "common/documents/devices.h"
#include "common/documents/secret_name.h"
#include <inttypes.h>
#include <string.h>

struct search {                       /* for the envelope */
    const char *operation;            /* NULL: any */
    char id[2 * ENVELOPE_ID_LEN + 1]; /* "": any */
    const struct document *found;
    bool are_several;
};

static void match_envelope(void *arg, struct document *d)
{
    struct search *s = arg;
    if (d->type != DOCUMENT_ENVELOPE || (s->id[0] != '\0' && !str_equal(d->name, s->id)))
        return;
    if (s->operation != NULL && !str_equal(d->envelope.operation, s->operation))
        return;

    s->are_several = s->are_several || (s->found != NULL && !str_equal(s->found->name, d->name));
    if (s->found == NULL || d->version > s->found->version)
        s->found = d;
}

static int read_secret(const char *text, const struct shelf *shelf, uint8_t ret_id[ENVELOPE_ID_LEN], struct err *err)
{
    const struct document *root = shelf_root(shelf);
    if (text_hex(text, "--secret", ret_id, ENVELOPE_ID_LEN, NULL) == 0)
        return 0;

    if (!secret_name_is_valid(text))
        return err_set(err, ERR_USAGE, "--secret: the name is not valid: %s", secret_name_fault(text).text);
    const struct root_owner *owner = secret_name_owner(root->root.owners, root->root.owner_count, text);
    if (owner == NULL)
        return err_set(err, ERR_USAGE,
                       "--secret: give an id of 32 hex digits, or a name that has an owner in the root");
    secret_name_id(root->network, owner->key.public, text, ret_id);
    return 0;
}

static int find_envelope(const struct standing_options *w, struct board_client *r, const struct document **ret,
                         struct err *err)
{
    const struct client_operation *known = w->secret == NULL ? config_operation(r->config, w->operation) : NULL;
    struct search s = {.operation = w->operation};
    uint8_t id[ENVELOPE_ID_LEN];
    if (w->secret != NULL)
        TRY(read_secret(w->secret, depot_shelf(r->depot), id, err));
    if (w->secret != NULL || known != NULL)
        hex_encode(BYTES(w->secret != NULL ? id : known->envelope, ENVELOPE_ID_LEN), s.id);

    struct msg_document_want want = {.type = bytes_str("envelope"), .name = bytes_str(s.id)};
    size_t next = 0;
    do {
        if (s.id[0] != '\0')
            board_client_fetch(r->nodes[next], &want, 1);
        shelf_each(depot_shelf(r->depot), match_envelope, &s);
    } while (s.found == NULL && ++next < r->count);

    if (s.found == NULL && w->operation == NULL)
        return err_set(err, ERR_NOT_FOUND, "--secret: no node has a secret %.128s; check its name", w->secret);
    if (s.found == NULL || s.are_several)
        return err_set(err, ERR_NOT_FOUND,
                       "%s secret of operation %.64s is known here: select one with --secret, using its name or "
                       "the id that a request shows",
                       s.found == NULL ? "no such" : "more than one", w->operation);
    *ret = s.found;
    return 0;
}

/* If several templates have a stage of this name, the first template counts. */
static int find_stage(const struct standing_options *w, const struct document *envelope, struct inbox_item *m,
                      const struct envelope_stage **ret, struct err *err)
{
    for (size_t i = 0; m->policy != NULL && i < envelope->envelope.sharing_count; i++) {
        const struct envelope_sharing *sharing = &envelope->envelope.sharings[i];
        const struct policy_template *template = policy_template(&m->policy->policy, sharing->template);
        for (size_t k = 0; template != NULL && k < template->stage_count && k < sharing->stage_count; k++) {
            const struct approvals_terms *terms = approvals_in(&template->stages[k].factors);
            const char *name = sharing->stages[k].name;
            if (terms == NULL || terms->standing_uses == 0 || (w->stage != NULL && !str_equal(w->stage, name)))
                continue;

            if (*ret != NULL && !str_equal((*ret)->name, name))
                return err_set(err, ERR_USAGE, "stages %s and %s both require approvals: select one with --stage",
                               (*ret)->name, name);
            if (*ret == NULL) {
                m->c.terms = terms;
                *ret = &sharing->stages[k];
            }
        }
    }

    if (*ret == NULL)
        return err_set(
            err, ERR_USAGE,
            "policy %s allows no standing approval at %s stage: its `approvals` factor has no key `standing`",
            envelope->envelope.policy_name, w->stage != NULL ? "that" : "any");
    return 0;
}

static int read_limits(const struct standing_options *w, const struct approvals_terms *terms, struct approval *a,
                       struct err *err)
{
    uint64_t span_ms = 0;
    TRY(cli_value(text_u64(w->uses, "--uses (within the policy's limit)", 1, terms->standing_uses, &a->uses, err),
                  err));

    a->issued_ms = cli_now_s_ms();
    if (clock_parse(w->until, &a->expires_ms) != 0) {
        if (cli_span(w->until, "until", &span_ms, NULL) != 0)
            return err_set(err, ERR_USAGE, "--until: a time like 2027-01-08T17:00:00Z, or a duration like 4d");
        a->expires_ms = a->issued_ms + span_ms;
    }

    if (a->expires_ms <= a->issued_ms || a->expires_ms - a->issued_ms > terms->standing_lifetime_ms)
        return err_set(err, ERR_USAGE, "--until: the policy allows a time in the next %" PRIu64 " s",
                       terms->standing_lifetime_ms / 1000);
    return 0;
}

static int read_devices(const struct cli_list *devices, const struct shelf *shelf, struct approval *a, struct err *err)
{
    const struct document *inventory = shelf_inventory(shelf);
    if (devices->count > STANDING_DEVICES_MAX)
        return err_set(err, ERR_USAGE, "--workload: at most %u", STANDING_DEVICES_MAX);
    for (; a->device_count < devices->count; a->device_count++) {
        const char *id = devices->at[a->device_count];
        struct device device;
        int rc = devices_by_id(inventory, bytes_str(id), &device, err);
        if (rc == ERR_NOT_FOUND)
            return err_set(err, rc, "--workload: the inventory has no '%.70s'", id);
        TRY(rc);
        memcpy(a->devices[a->device_count], device.id, sizeof(name_text));
    }
    return 0;
}

/* Each member counts its own portion of the uses. By default the portions go to all members if the stage needs one,
 * and otherwise to exactly `need` members, so that every use is available. */
static int divide(const struct cli_list *nodes, const struct board_client *r, const struct envelope_stage *stage,
                  struct approval *a, struct err *err)
{
    size_t count = 0, most = nodes->count > 0 || stage->need == 1 ? stage->count : stage->need;
    for (size_t i = 0; i < stage->count && count < most; i++) {
        const struct board_node *s = board_client_find(r, stage->members[i].node);
        if (nodes->count > 0 ? word_list_has(nodes->at, nodes->count, stage->members[i].node)
                             : s != NULL && s->board != NULL)
            memcpy(a->shares[count++].node, stage->members[i].node, sizeof(name_text));
    }

    if (nodes->count > 0 && (count != nodes->count || count < stage->need))
        return err_set(err, ERR_USAGE, "--node: name at least %u different members of stage %s", stage->need,
                       stage->name);
    if (count < stage->need)
        return err_set(err, ERR_UNAVAILABLE, "only %zu members of stage %s answer, and it needs %u", count, stage->name,
                       stage->need);

    uint64_t units = a->uses * stage->need;
    for (; a->share_count < count && a->share_count < units; a->share_count++)
        a->shares[a->share_count].uses = units / count + (a->share_count < units % count);
    return 0;
}

int standing_draft(const struct standing_options *w, struct board_client *r, struct inbox_item *ret, struct err *err)
{
    const struct document *envelope = NULL;
    const struct envelope_stage *stage = NULL;
    struct approval *a = &ret->c.asked;
    CLEANUP(buf_done) struct buf text = {0};
    TRY(find_envelope(w, r, &envelope, err));
    *ret = (struct inbox_item){
        .policy = shelf_policy_in_force(depot_shelf(r->depot), bytes_str(envelope->envelope.policy_name)),
        .c.asked.kind = APPROVAL_STANDING};
    inbox_item_set_secret(ret, depot_shelf(r->depot), envelope);

    TRY(find_stage(w, envelope, ret, &stage, err));
    TRY(read_limits(w, ret->c.terms, a, err));
    if (w->devices.count > 0)
        for (size_t i = 0; i < r->count; i++)
            board_client_fetch_parts(r->nodes[i], &(struct depot_parts){.needs_all = true});
    TRY(read_devices(&w->devices, depot_shelf(r->depot), a, err));
    TRY(divide(&w->nodes, r, stage, a, err));

    memcpy(a->network, envelope->network, sizeof(a->network));
    memcpy(a->policy, envelope->envelope.policy_name, sizeof(a->policy));
    memcpy(a->operation, envelope->envelope.operation, sizeof(a->operation));
    memcpy(a->secret, envelope->envelope.id, sizeof(a->secret));
    memcpy(a->stage, stage->name, sizeof(a->stage));
    memcpy(a->text, ret->c.terms->text, sizeof(a->text));
    WORDS_COPY(a->comment, w->comment);
    for (; ret->member_count < a->share_count; ret->member_count++)
        memcpy(ret->members[ret->member_count].node, a->shares[ret->member_count].node, sizeof(name_text));

    buf_init(&text, APPROVAL_MAX);
    approval_text(a, &text);
    sha256(buf_view(&text), a->subject);
    approval_short_id(a, ret->id);

    ret->c.need = stage->need;
    ret->until_ms = a->expires_ms;
    ret->me = approver_by_key(ret->c.terms->set, r->user_key->signer.public);
    if (ret->me == NULL)
        return err_set(err, ERR_APPROVALS, "you are not in the group %s, which approves at stage %s", ret->c.terms->of,
                       stage->name);
    return 0;
}
