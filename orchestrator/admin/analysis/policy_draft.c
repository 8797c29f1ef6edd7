/* policy_draft: converts the draft to the signed form, and inserts the version and the dates after its head. */
#include "orchestrator/admin/analysis/policy_draft.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/diagnose.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_end.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/base/time_zones.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- reading */

bool policy_draft_has_extension(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot != NULL &&
           (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0 || strcasecmp(dot, ".json") == 0);
}

/* `plan` reads every draft, and most lack these keys. */
static bool has_key(struct bytes signed_form, const char *key)
{
    return bytes_contain(signed_form, key) && yaml_has(signed_form, key);
}

static int read_head(struct bytes signed_form, bool is_marked, struct policy_draft *d, struct err *err)
{
    char type[32];
    const struct yaml_claim claims[] = {{"enfilade", type, sizeof(type)},
                                        {"network", d->network, sizeof(d->network)},
                                        {"name", d->name, sizeof(d->name)},
                                        {"issued", d->issued, sizeof(d->issued)},
                                        {"expires", d->end, sizeof(d->end)}};
    TRY(yaml_claims(signed_form, claims, COUNT_OF(claims), err));

    const bool has_version = has_key(signed_form, "version"), has_issued = has_key(signed_form, "issued");
    const bool has_expires = has_key(signed_form, "expires");
    d->is_complete = has_version && has_issued && has_expires;
    d->has_end = has_expires && (is_marked || !(has_version || has_issued));
    d->has_ignored_expiry = has_expires && !d->has_end;
    return str_equal(type, "policy/v1") ? 0 : ERR_NOT_FOUND;
}

static int read_text(struct bytes text, struct policy_draft *d, struct err *err)
{
    CLEANUP(draft_done) struct draft whole;
    TRY(draft_convert(text, &whole, err));
    TRY(read_head(buf_view(&whole.text), policy_end_is_marked(text), d, err));
    d->prefix = policy_prefix_read(text, d->name);
    return policy_body_of_draft(&whole, &d->body, err);
}

int policy_draft_read(struct bytes file, const char *source, struct policy_draft *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf plain;
    struct bytes signed_text;
    *ret = (struct policy_draft){.lifetime_ms = LIFETIME_ENDLESS};
    int rc = normalize_text(file, &plain, NULL, err);
    if (rc == 0) {
        const bool is_note =
            diagnose_has_signatures(buf_view(&plain)) && note_text(buf_view(&plain), &signed_text, NULL) == 0;
        rc = read_text(is_note ? signed_text : buf_view(&plain), ret, err);
    }

    if (rc == ERR_NOT_FOUND)
        return err_set(err, ERR_CONFIG, "%s is not a policy; its first line must be `enfilade: policy/v1`", source);
    if (rc != 0)
        return err_wrap(err, rc == ERR_NOMEM ? rc : ERR_CONFIG, "%s", source);
    return 0;
}

void policy_draft_warn_of_start(const struct policy_draft *d, const char *source, uint64_t now_ms)
{
    uint64_t issued_ms = 0;
    if (d->issued[0] == '\0' || (clock_parse(d->issued, &issued_ms) == 0 && issued_ms <= now_ms + CLOCK_SKEW_MS))
        return;

    (void)fprintf(stderr,
                  "enfilade: warning: %s: `issued` is not a start date. `plan` ignores it, and the policy applies as "
                  "soon as the change is signed. Delete that line, and plan the change when the policy should begin\n",
                  source);
}

void policy_draft_done(struct policy_draft *d)
{
    draft_done(&d->body);
}

/* ---- the document */

static int write_dates(const struct policy_draft *d, const char *source, uint64_t now_ms, struct buf *out,
                       struct err *err)
{
    uint64_t expires_ms = lifetime_end_ms(now_ms, d->lifetime_ms);
    if (d->has_end && (clock_parse(d->end, &expires_ms) != 0 || expires_ms == 0))
        return err_set(err, ERR_CONFIG, "%s: expires: '%s' must be a time with its zone, like 2030-01-15T00:00:00Z",
                       source, d->end);

    buf_printf(out, "issued: %s\nexpires: %s%s\n", time_text(expires_ms > now_ms ? now_ms : expires_ms - 1000).text,
               time_text(expires_ms).text, d->has_end ? POLICY_END_MARK : "");
    return 0;
}

/* Keeps the positions in step with the lines. draft_convert has put enfilade, network and name first. */
static int write_text(const struct policy_draft *d, const char *source, uint64_t version, uint64_t now_ms,
                      struct draft *out, struct err *err)
{
    static const struct draft_position added[3] = {{1, 1}, {1, 1}, {1, 1}};
    const size_t head_count = 1u + (d->network[0] != '\0') + (d->name[0] != '\0');
    struct cursor lines = {buf_view(&d->body.text)}, places = {buf_view(&d->body.places)};
    struct bytes line, place;

    for (size_t i = 0; i < head_count && cursor_line(&lines, &line) == 0; i++) {
        buf_put(&out->text, BYTES(line.p, line.len + 1));
        if (cursor_take(&places, sizeof(*added), &place) == 0)
            buf_put(&out->places, place);
    }

    buf_printf(&out->text, "version: %" PRIu64 "\n", version);
    TRY(write_dates(d, source, now_ms, &out->text, err));
    buf_put(&out->places, BYTES_OF(added));
    if (d->prefix.is_claimed) {
        policy_prefix_write(d->name, &d->prefix, &out->text);
        buf_put(&out->places, BYTES_OF_VALUE(added[0]));
    }
    buf_put(&out->text, lines.left);
    buf_put(&out->places, places.left);

    if (!buf_ok(&out->text) || !buf_ok(&out->places))
        return err_set(err, ERR_CONFIG, "%s is too long", source);
    if (!bytes_contain(buf_view(&out->text), "zone"))
        return 0;
    return time_zones_limit_and_write(&out->text, source, err);
}

int policy_draft_document(const struct policy_draft *d, const char *source, uint64_t version, uint64_t now_ms,
                          struct document **ret, struct err *err)
{
    CLEANUP(draft_done) struct draft next;
    struct document *policy = NULL;
    buf_init(&next.text, DOCUMENT_MAX);
    buf_init(&next.places, d->body.places.max);

    int rc = write_text(d, source, version, now_ms, &next, err);
    if (rc == 0)
        rc = document_parse(buf_view(&next.text), source, &policy, err);
    if (rc == 0)
        rc = draft_attach(policy, buf_view(&next.places), err);
    else
        draft_locate(buf_view(&next.places), err);

    if (rc == 0)
        *ret = policy;
    else
        document_unref(policy);
    if (rc == ERR_FORMAT)
        return err_recode(err, ERR_CONFIG);
    return rc;
}

void policy_draft_write(const struct document *policy, struct buf *out)
{
    policy_body_write(policy->text, out);
    if (policy_end_ms(policy) == 0)
        return;
    buf_printf(out, "expires: %s\n", time_text(policy_end_ms(policy)).text);
}

json_t *policy_draft_tree(const struct document *policy)
{
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    policy_draft_write(policy, &text);
    return buf_ok(&text) ? policy_body_tree(buf_view(&text)) : NULL;
}

int policy_draft_from_tree(const json_t *rules, const char *source, struct policy_draft *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf json = {.max = NOTE_MAX};
    policy_body_dump(rules, JSON_INDENT(2), &json);
    buf_str(&json, "\n");

    *ret = (struct policy_draft){.has_end = false};
    if (!buf_ok(&json))
        return err_set(err, ERR_CONFIG, "%s is too long", source);
    return policy_draft_read(buf_view(&json), source, ret, err);
}

static int replace(struct document **policy, const json_t *rules, struct policy_prefix prefix, uint64_t now_ms,
                   struct err *err)
{
    CLEANUP(policy_draft_done) struct policy_draft d;
    struct document *next = NULL;
    TRY(policy_draft_from_tree(rules, "the edited policy", &d, err));
    d.lifetime_ms = lifetime_of(*policy);
    d.prefix = prefix;
    TRY(policy_draft_document(&d, "the edited policy", (*policy)->version, now_ms, &next, err));

    document_unref(*policy);
    *policy = next;
    return 0;
}

int policy_draft_replace(struct document **policy, const json_t *rules, uint64_t now_ms, struct err *err)
{
    return replace(policy, rules, policy_prefix_of(*policy), now_ms, err);
}

int policy_draft_set_prefix(struct document **policy, const struct policy_prefix *prefix, uint64_t now_ms,
                            struct err *err)
{
    json_auto_t *rules = policy_draft_tree(*policy);
    return rules != NULL ? replace(policy, rules, *prefix, now_ms, err) : err_nomem(err);
}

bool policy_draft_is_same(const struct document *a, const struct document *b)
{
    if (policy_end_ms(a) != policy_end_ms(b) || !policy_prefix_is_same(a, b))
        return false;
    if (policy_body_is_same(a->text, b->text))
        return true;

    /* The same rules may be written in another way, and tools sort the keys, whose order has no meaning. */
    json_auto_t *first = policy_draft_tree(a), *second = policy_draft_tree(b);
    return json_equal(first, second);
}
