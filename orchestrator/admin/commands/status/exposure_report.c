/* exposure_report: formats the nodes' answers as text or JSON. */
#include "orchestrator/admin/commands/status/exposure_report.h"
#include "common/base/macros.h"
#include "orchestrator/client/control.h"
#include <inttypes.h>
#include <stdio.h>

static const struct msg_exposures *answer_of(const struct exposure_report *x, size_t node)
{
    static const struct msg_exposures none;
    return x->answers[node] != NULL ? &x->answers[node]->exposures : &none;
}

void exposure_report_query(struct exposure_report *x, const struct client_config *c)
{
    for (size_t i = 0; i < c->node_count; i++) {
        struct err err = {.code = ERR_CONFIG};
        if (c->nodes[i].control != NULL)
            x->answers[i] = control_get(c->nodes[i].control, MESSAGE_EXPOSURES_GET, MESSAGE_EXPOSURES, &err);
        x->codes[i] = x->answers[i] == NULL ? err.code : 0;
        x->names[x->count++] = c->nodes[i].node;
    }
}

void exposure_report_add(struct exposure_report *x, const char *node, struct message *answer)
{
    const struct msg_exposures *m = answer != NULL ? &answer->exposures : NULL;
    if (m == NULL || x->count == CONFIG_NODES_MAX)
        return;
    if (m->envelopes.count == 0 && m->keys.count == 0 && m->unprotected.len == 0)
        return;

    x->names[x->count] = node;
    x->answers[x->count++] = answer;
}

void exposure_report_done(struct exposure_report *x)
{
    for (size_t i = 0; i < CONFIG_NODES_MAX; i++)
        message_free(x->answers[i]);
}

/* ---- one envelope or key */

static bool is_same_secret(const struct msg_exposure *a, const struct msg_exposure *b)
{
    return bytes_equal(a->id, b->id) && bytes_equal(a->owner, b->owner);
}

/* Returns the first answer that has the highest exposed generation of m's envelope. */
static const struct msg_exposure *find_highest(const struct exposure_report *x, const struct msg_exposure *m,
                                               uint64_t *ret_newest)
{
    const struct msg_exposure *best = NULL;
    *ret_newest = 0;
    for (size_t node = 0; node < CONFIG_NODES_MAX; node++)
        for (size_t i = 0; i < answer_of(x, node)->envelopes.count; i++) {
            const struct msg_exposure *other = &answer_of(x, node)->envelopes.at[i];
            if (!is_same_secret(m, other))
                continue;
            if (best == NULL || other->generation > best->generation)
                best = other;
            if (other->newest > *ret_newest)
                *ret_newest = other->newest;
        }
    return best;
}

bool exposure_report_has(const struct exposure_report *x, struct bytes owner, struct bytes id)
{
    uint64_t newest = 0;
    return find_highest(x, &(struct msg_exposure){.owner = owner, .id = id}, &newest) != NULL;
}

/* Without an envelope only key_id is set. False: its policy has no templates, so there is nothing to protect. */
static bool find_key(const struct exposure_report *x, const struct msg_exposures *of, size_t index,
                     struct msg_exposure *ret)
{
    *ret = (struct msg_exposure){.key_id = BYTES(of->unprotected.p + index * HASH_LEN, HASH_LEN), .has_templates = 1};
    for (size_t node = 0; node < CONFIG_NODES_MAX; node++)
        for (size_t i = 0; i < answer_of(x, node)->keys.count; i++) {
            const struct msg_exposure *m = &answer_of(x, node)->keys.at[i];
            if (bytes_equal(m->key_id, ret->key_id) && m->generation > ret->generation)
                *ret = *m;
        }
    return ret->has_templates != 0;
}

static void print_hex(struct bytes b, FILE *out)
{
    for (size_t i = 0; i < b.len; i++)
        (void)fprintf(out, "%02x", b.p[i]);
}

static void print_envelope(const struct msg_exposure *m, FILE *out)
{
    (void)fprintf(out, "envelope ");
    print_hex(m->id, out);
    (void)fprintf(out, " (%.*s, version %" PRIu64 ", policy %.*s, owner %.*s", PRINTF_BYTES(m->operation),
                  m->generation, PRINTF_BYTES(m->policy), (int)m->owner_name.len,
                  m->owner_name.len > 0 ? (const char *)m->owner_name.p : "");
    if (m->owner_name.len == 0)
        print_hex(m->owner, out);
    (void)fprintf(out, ")");
}

/* ---- lines */

static size_t print_envelopes(const struct exposure_report *x, const struct msg_exposures *of, FILE *out)
{
    size_t count = 0;
    for (size_t i = 0; i < of->envelopes.count; i++) {
        const struct msg_exposure *m = &of->envelopes.at[i];
        uint64_t newest = 0;
        if (find_highest(x, m, &newest) != m)
            continue;

        print_envelope(m, out);
        if (newest > m->generation)
            (void)fprintf(out, " is exposed until it is withdrawn; version %" PRIu64 " replaces it\n", newest);
        else
            (void)fprintf(out, " is exposed\n");
        count++;
    }
    return count;
}

static size_t print_keys(const struct exposure_report *x, const struct msg_exposures *of, const char *node, FILE *out)
{
    size_t count = 0;
    for (size_t i = 0; i < of->unprotected.len / HASH_LEN; i++) {
        struct msg_exposure m;
        if (!find_key(x, of, i, &m))
            continue;

        if (m.id.len > 0) {
            (void)fprintf(out, "the key to %.*s of ", PRINTF_BYTES(m.use));
            print_envelope(&m, out);
        } else {
            (void)fprintf(out, "the key with the id ");
            print_hex(m.key_id, out);
            (void)fprintf(out, ", whose envelope no node of this host has,");
        }
        (void)fprintf(out, " is not protected at %s\n", node);
        count++;
    }
    return count;
}

/* A node that is down has been reported elsewhere. */
static void print_gaps(const struct exposure_report *x, size_t node, const char *name, FILE *out)
{
    int code = x->codes[node];
    if (code == ERR_DEADLINE || code == ERR_BUSY || code == ERR_STORAGE || code == ERR_NOMEM)
        (void)fprintf(out, "%s did not report which envelopes are exposed: %s\n", name, err_advice_text(code));
    if (answer_of(x, node)->token_code != 0)
        (void)fprintf(out, "the token of %s did not report which keys are not protected\n", name);
    if (answer_of(x, node)->is_cut != 0)
        (void)fprintf(out, "%s reported only its first envelopes: more may be exposed\n", name);
}

void exposure_report_print_envelopes(const struct exposure_report *x, FILE *out)
{
    size_t envelopes = 0;
    for (size_t i = 0; i < x->count; i++)
        envelopes += print_envelopes(x, answer_of(x, i), out);
    if (envelopes > 0)
        (void)fprintf(out,
                      "the owner key alone can move an exposed envelope to a weaker template. Its owner "
                      "runs `enfilade reseal --owner-key KEY --out DIR` where the policy lets a workload open it, and "
                      "publishes the result. Then run `enfilade document status --withdraw-older` with a status key, "
                      "which closes the earlier versions of all secrets\n");
}

void exposure_report_print_keys(const struct exposure_report *x, FILE *out)
{
    size_t keys = 0;
    for (size_t i = 0; i < x->count; i++)
        keys += print_keys(x, answer_of(x, i), x->names[i], out);
    if (keys > 0)
        (void)fprintf(out, "the owner key alone can allow such a key to be used under any template. On its node, run "
                           "`enfilade-tokend key` again with --weakest TEMPLATE\n");
}

void exposure_report_print_gaps(const struct exposure_report *x, FILE *out)
{
    for (size_t i = 0; i < x->count; i++)
        print_gaps(x, i, x->names[i], out);
}

void exposure_report_print(const struct exposure_report *x, FILE *out)
{
    exposure_report_print_envelopes(x, out);
    exposure_report_print_keys(x, out);
    exposure_report_print_gaps(x, out);
}

/* ---- JSON */

static void put_envelope(struct json *j, const struct msg_exposure *m)
{
    json_hex(j, "id", m->id);
    json_hex(j, "owner", m->owner);
    json_bytes(j, "owner_name", m->owner_name);
    json_bytes(j, "operation", m->operation);
    json_bytes(j, "policy", m->policy);
    json_number(j, "generation", m->generation);
    json_number(j, "newest_generation", m->newest);
}

void exposure_report_json(const struct exposure_report *x, size_t node, struct json *j)
{
    const struct msg_exposures *of = answer_of(x, node);
    json_open(j, "exposed_envelopes", '[');
    for (size_t i = 0; i < of->envelopes.count; i++) {
        json_open(j, NULL, '{');
        put_envelope(j, &of->envelopes.at[i]);
        json_close(j, '}');
    }
    json_close(j, ']');

    json_open(j, "unprotected_keys", '[');
    for (size_t i = 0; i < of->unprotected.len / HASH_LEN; i++) {
        struct msg_exposure m;
        if (!find_key(x, of, i, &m))
            continue;

        json_open(j, NULL, '{');
        json_hex(j, "key_id", m.key_id);
        if (m.id.len > 0) {
            json_bytes(j, "use", m.use);
            put_envelope(j, &m);
        }
        json_close(j, '}');
    }
    json_close(j, ']');
    json_flag(j, "exposure_checked", x->answers[node] != NULL && of->token_code == 0 && of->is_cut == 0);
}
