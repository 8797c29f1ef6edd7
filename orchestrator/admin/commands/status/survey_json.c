/* survey_json: gives nodes and secrets the keys of the local report, and adds what only a survey knows. */
#include "orchestrator/admin/commands/status/survey_json.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/commands/status/exposure_report.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include "orchestrator/admin/commands/status/survey_access.h"
#include "orchestrator/admin/commands/status/survey_backups.h"
#include "orchestrator/admin/commands/status/survey_signer.h"
#include "orchestrator/admin/commands/status/survey_text.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_secrets.h"

#define WORDS_MAX ((size_t)1024 * 1024)

static void put_node(const struct survey *s, size_t index, struct json *j)
{
    const struct survey_node *n = &s->nodes[index];
    json_open(j, NULL, '{');
    if (n->status != NULL)
        health_report_status_json(j, &n->status->status, n->endings != NULL ? &n->endings->endings : NULL, true,
                                  n->health != NULL ? &n->health->health : NULL);

    json_text(j, "node", n->entry->name); /* the roster's word replaces the node's own */
    json_text(j, "role", survey_nodes_role_name(n));
    json_text(j, "region", n->entry->region);
    json_text(j, "operator", n->entry->operator_);
    json_text(j, "address", n->entry->addresses[0]);
    json_flag(j, "reachable", n->is_reachable);
    json_text(j, "state", survey_nodes_state_name(n->state));
    json_text(j, "reason", n->why);
    json_text(j, "documents_state", survey_nodes_documents_name(n->documents));
    json_text(j, "documents_difference", n->difference);

    if (n->audit != NULL) {
        json_number(j, "mirrors", n->mirror_count);
        json_number(j, "mirrors_connected", n->mirrors_connected);
        json_number(j, "mirrors_cosigning", s->impact[index].have);
        json_number(j, "mirrors_needed", n->mirrors_needed);
    }
    json_close(j, '}');
}

static void put_lost(const struct survey *s, const struct survey_secret *secret, struct json *j)
{
    json_open(j, "lost", '[');
    for (size_t i = 0; secret->lost_count > 0 && i < secret->sharing->stage_count; i++) {
        const struct envelope_stage *stage = &secret->sharing->stages[i];
        const struct survey_stage state = survey_secrets_stage(s, secret, i);
        for (size_t k = 0; k < stage->count; k++)
            if (state.fault[k] != NULL)
                json_text(j, NULL, stage->members[k].node);
    }
    json_close(j, ']');
}

static void put_unverified(const struct envelope_sharing *sharing, struct json *j)
{
    json_open(j, "unverified", '[');
    for (size_t i = 0; i < sharing->stage_count; i++)
        for (size_t k = 0; k < sharing->stages[i].count; k++)
            if (sharing->stages[i].members[k].is_unverified)
                json_text(j, NULL, sharing->stages[i].members[k].node);
    json_close(j, ']');
}

static void put_secrets(const struct survey *s, const char *key, struct json *j)
{
    struct exposure_report exposed = {.count = 0};
    for (size_t i = 0; i < s->node_count; i++)
        exposure_report_add(&exposed, s->nodes[i].entry->name, s->nodes[i].exposures);

    json_open(j, key, '[');
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct survey_secret *secret = &s->secrets[i];
        const struct envelope *e = &secret->envelope->envelope;
        json_open(j, NULL, '{');
        json_text(j, "name", e->secret_name);
        json_hex(j, "id", BYTES_OF(e->id));
        json_hex(j, "owner", BYTES_OF(e->owner));
        json_text(j, "owner_name", secret->owner);
        json_text(j, "operation", e->operation);
        json_text(j, "policy", e->policy_name);
        json_number(j, "generation", e->generation);
        json_number(j, "bears", secret->margin > 0 ? (uint64_t)secret->margin : 0);
        json_number(j, "lacks", secret->margin < 0 ? (uint64_t)-secret->margin : 0);
        json_text(j, "reason", secret->why);
        json_flag(j, "at_risk", survey_secrets_is_at_risk(secret));
        json_flag(j, "expired", secret->envelope->expires_ms <= s->now_ms);
        json_flag(j, "exposed", exposure_report_has(&exposed, BYTES_OF(e->owner), BYTES_OF(e->id)));
        json_flag(j, "large", secret->is_large);
        if (secret->is_large)
            json_number(j, "copies", secret->copy_count);
        put_lost(s, secret, j);
        put_unverified(secret->sharing, j);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void put_change(const struct survey *s, const struct pending_change *p, struct json *j)
{
    const struct pending_change *other = change_pending_conflict(&s->changes, p);
    CLEANUP(buf_done) struct buf summary = {.max = WORDS_MAX};
    CLEANUP(buf_done) struct buf missing = {.max = WORDS_MAX};
    change_pending_write_summary(p, &summary);
    if (p->progress.state == CHANGE_WAITING)
        change_signatures_write_missing(&p->signatures, &missing);

    json_open(j, NULL, '{');
    json_text(j, "id", p->change->id);
    json_text(j, "state", change_state_name(p->progress.state));
    json_bytes(j, "summary", buf_view(&summary));
    json_bytes(j, "missing", buf_view(&missing));
    json_text(j, "conflicts_with", other != NULL ? other->change->id : "");
    json_close(j, '}');
}

static void put_expiry(const struct survey_expiry *e, struct json *j)
{
    json_open(j, NULL, '{');
    json_text(j, "type", e->type);
    json_text(j, "name", e->name);
    json_number(j, "version", e->version);
    json_number(j, "expires_ms", e->expires_ms);
    json_flag(j, "soon", e->step != EXPIRY_FAR);
    json_close(j, '}');
}

static void put_finding(const struct survey_finding *f, struct json *j)
{
    json_open(j, NULL, '{');
    json_text(j, "state", findings_state_name(f->state));
    json_text(j, "node", f->node != NULL ? f->node : "");
    json_text(j, "text", f->text);
    json_text(j, "name", f->name);
    json_close(j, '}');
}

void survey_json_write(const struct survey *s, struct buf *out)
{
    struct json j = json_begin(out);
    json_text(&j, "network", s->remote->network);
    json_text(&j, "state", findings_state_name(s->state));
    json_number(&j, "time_ms", s->now_ms);
    json_number(&j, "network_level", shelf_written_level(s->remote->shelf));
    json_flag(&j, "has_majority", s->sync_error.code == 0);
    json_text(&j, "signer", s->signer);
    survey_signer_write_json(s, &j);

    const char *backup_node = NULL;
    json_number(&j, "last_backup_ms", survey_backups_newest(s, &backup_node));
    json_text(&j, "last_backup_node", backup_node);

    json_open(&j, "nodes", '[');
    for (size_t i = 0; i < s->node_count; i++)
        put_node(s, i, &j);
    json_close(&j, ']');

    json_number(&j, "secret_count", s->secret_count);
    put_secrets(s, "secrets", &j);
    json_number(&j, "withdrawn_count", s->withdrawn_count);
    survey_access_write_json(s, &j);

    json_open(&j, "changes", '[');
    for (size_t i = 0; i < s->changes.count; i++)
        if (change_pending_is_open(&s->changes.at[i]))
            put_change(s, &s->changes.at[i], &j);
    json_close(&j, ']');

    json_open(&j, "expiries", '[');
    for (size_t i = 0; i < s->expiry_count; i++)
        put_expiry(&s->expiries[i], &j);
    json_close(&j, ']');

    json_open(&j, "findings", '[');
    for (size_t i = 0; i < s->finding_count; i++)
        put_finding(&s->findings[i], &j);
    json_close(&j, ']');

    json_end(&j);
}

void survey_json_write_secrets(const struct survey *s, struct buf *out)
{
    struct json j;
    json_start(&j, out);
    put_secrets(s, NULL, &j);
    buf_str(out, "\n");
}
