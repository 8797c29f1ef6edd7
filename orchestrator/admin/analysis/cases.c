/* cases: parses a file of test cases, and converts each case into a simulated workload. */
#include "orchestrator/admin/analysis/cases.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "common/evidence/reference.h"
#include "common/factors/leaves.h"
#include "common/factors/network.h"
#include "common/factors/own_secrets.h"
#include "common/factors/time.h"
#include "common/factors/tree.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/base/time_zones.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define CASES_MAX 500
#define CASES_FILE_MAX ((size_t)1 << 20)
#define OPTIONAL (CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL)

struct raw_piece {
    struct raw_reference evidence;
};
struct raw_case { /* `usual` has the facts only */
    char *device, *ca, *spiffe_id, *address, *time, *secret;
    struct raw_piece *shows;
    char **approvers, **vouched_by;
    unsigned shows_count, approvers_count, vouched_by_count;
    char *name, *template, *class, *stage, *reason;
    enum { EXPECT_RELEASED, EXPECT_REFUSED } expect;
};
struct raw_file {
    char *enfilade;
    struct raw_case usual, *cases;
    unsigned cases_count;
};

static const cyaml_schema_field_t piece_fields[] = {
    CYAML_FIELD_MAPPING("evidence", CYAML_FLAG_DEFAULT, struct raw_piece, evidence, reference_fields),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t piece_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_piece, piece_fields)};
static const cyaml_strval_t expect_words[] = {{"released", EXPECT_RELEASED}, {"refused", EXPECT_REFUSED}};
#define CASE_KEYS 6 /* before the facts */
static const cyaml_schema_field_t case_fields[] = {
    FIELD_TEXT("name", struct raw_case, name),
    FIELD_TEXT_OPTIONAL("template", struct raw_case, template),
    FIELD_TEXT_OPTIONAL("class", struct raw_case, class),
    CYAML_FIELD_ENUM("expect", CYAML_FLAG_STRICT, struct raw_case, expect, expect_words, 2),
    FIELD_TEXT_OPTIONAL("stage", struct raw_case, stage),
    FIELD_TEXT_OPTIONAL("reason", struct raw_case, reason),
    CYAML_FIELD_STRING_PTR("device", OPTIONAL, struct raw_case, device, 0, SCALAR_MAX),
    CYAML_FIELD_STRING_PTR("ca", OPTIONAL, struct raw_case, ca, 0, SCALAR_MAX),
    CYAML_FIELD_STRING_PTR("spiffe_id", OPTIONAL, struct raw_case, spiffe_id, 0, SPIFFE_ID_MAX),
    FIELD_TEXT_OPTIONAL("address", struct raw_case, address),
    FIELD_TEXT_OPTIONAL("time", struct raw_case, time),
    FIELD_TEXT_OPTIONAL("secret", struct raw_case, secret),
    CYAML_FIELD_SEQUENCE("shows", OPTIONAL, struct raw_case, shows, &piece_value, 0, EVIDENCE_SET_MAX),
    FIELD_TEXTS("approvers", CYAML_FLAG_OPTIONAL, struct raw_case, approvers, 0, APPROVALS_COUNT_MAX),
    FIELD_TEXTS("vouched_by", CYAML_FLAG_OPTIONAL, struct raw_case, vouched_by, 0, VOUCHERS_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t case_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_case, case_fields)};
static const cyaml_schema_field_t file_fields[] = {
    FIELD_TEXT("enfilade", struct raw_file, enfilade),
    CYAML_FIELD_MAPPING("usual", CYAML_FLAG_OPTIONAL, struct raw_file, usual, case_fields + CASE_KEYS),
    CYAML_FIELD_SEQUENCE("cases", CYAML_FLAG_POINTER, struct raw_file, cases, &case_value, 1, CASES_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t file_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_file, file_fields)};

struct reading {
    struct reader r;
    const struct document *policy;
    const struct raw_case *usual, *own;
    size_t index;
};

static bool has_list(const struct reading *g, const char *key, size_t count)
{
    char field[64];
    (void)snprintf(field, sizeof(field), "cases[%zu].%s", g->index, key);
    return count > 0 || yaml_has(g->r.text, field);
}

/* Returns the case if it has the key, and otherwise `usual`. Errors then point to that section. */
static const struct raw_case *source_of(struct reading *g, bool is_given)
{
    if (!is_given) {
        reader_at(&g->r, "usual");
        return g->usual;
    }
    reader_at(&g->r, "cases[%zu]", g->index);
    return g->own;
}

static bool is_time(const struct factor *leaf)
{
    return leaf->type == &time_factor;
}

static bool is_zoned(const struct factor *leaf)
{
    return is_time(leaf) && ((const struct time_terms *)leaf->terms)->zone_name[0] != '\0';
}

static bool is_network(const struct factor *leaf)
{
    return leaf->type == &network_factor;
}

static bool is_own_secrets(const struct factor *leaf)
{
    return own_secrets_of(leaf) != NULL;
}

static int missing(struct reading *g, const char *key)
{
    reader_at(&g->r, "cases[%zu]", g->index);
    return read_fail(&g->r, ERR_FORMAT, key, "missing, but the policy checks it; add it here or under usual");
}

/* ---- facts */

/* "tue 09:30 Europe/Berlin" as a window of one minute. */
static bool weekday_parse(const char *text, struct time_terms *ret)
{
    static const char *const days[] = {"mon ", "tue ", "wed ", "thu ", "fri ", "sat ", "sun "};
    for (unsigned i = 0; i < 7; i++)
        ret->days |= (unsigned)(strncasecmp(text, days[i], 4) == 0) << i;
    if (ret->days == 0 || strspn(text + 4, "0123456789") != 2 || text[6] != ':' || strspn(text + 7, "0123456789") != 2)
        return false;

    unsigned long hour = strtoul(text + 4, NULL, 10), minute = strtoul(text + 7, NULL, 10);
    ret->from_minute = (unsigned)(hour * 60 + minute);
    ret->to_minute = ret->from_minute + 1;

    if (hour > 23 || minute > 59 || (text[9] != '\0' && (text[9] != ' ' || !zone_name_ok(text + 10))))
        return false;
    if (text[9] != '\0' && !str_equal(text + 10, "UTC"))
        WORDS_COPY(ret->zone_name, text + 10);
    return true;
}

static int read_weekday(struct reading *g, const char *text, uint64_t *ret_ms)
{
    struct time_terms t = {.days = 0};
    struct span when = time_zones_span(g->policy);
    struct zone_table table;
    struct err why = {.code = 0};
    if (!weekday_parse(text, &t))
        return read_fail(&g->r, ERR_FORMAT, "time", "must be like \"tue 09:30 Europe/Berlin\" or 2027-03-28T01:00:00Z");
    if (t.zone_name[0] != '\0' && time_zones_table(t.zone_name, when, &table, &why) != 0)
        return read_fail(&g->r, ERR_FORMAT, "time", "%.200s", why.text);

    t.zone = t.zone_name[0] != '\0' ? &table.zone : NULL;
    for (*ret_ms = g->policy->issued_ms; *ret_ms < when.until_ms; *ret_ms = time_next_edge(&t, *ret_ms))
        if (time_holds(&t, *ret_ms))
            return 0;
    return read_fail(&g->r, ERR_FORMAT, "time", "this local time does not occur while the policy is valid");
}

static int read_case_time(struct reading *g, struct hypothetical *to)
{
    const char *text = source_of(g, g->own->time != NULL)->time;
    struct span when = time_zones_span(g->policy);
    if (text == NULL)
        return policy_leaves_include(&g->policy->policy, is_time) ? missing(g, "time") : 0;

    if (clock_parse(text, &to->at_ms) != 0)
        return read_weekday(g, text, &to->at_ms);
    if ((to->at_ms < when.from_ms || to->at_ms >= when.until_ms) && policy_leaves_include(&g->policy->policy, is_zoned))
        return read_fail(&g->r, ERR_FORMAT, "time",
                         "the policy is not valid then, so it has no time zone offsets for that time; a weekday like "
                         "\"tue 09:30 Europe/Berlin\" always works");
    return 0;
}

static int read_case_address(struct reading *g, struct hypothetical *to)
{
    const char *text = source_of(g, g->own->address != NULL)->address;
    if (text == NULL)
        return policy_leaves_include(&g->policy->policy, is_network) ? missing(g, "address") : 0;
    if (!network_address_parse(text, to->address))
        return read_fail(&g->r, ERR_FORMAT, "address", "must be one address, like 10.1.2.3 or \"fd00::1\"");
    return 0;
}

static int read_case_secret(struct reading *g, struct hypothetical *to)
{
    const char *name = source_of(g, g->own->secret != NULL)->secret;
    if (name == NULL)
        return policy_leaves_include(&g->policy->policy, is_own_secrets) ? missing(g, "secret") : 0;
    if (!secret_name_is_valid(name))
        return read_fail(&g->r, ERR_FORMAT, "secret", SECRET_NAME_RULE);
    WORDS_COPY(to->secret_name, name);
    return 0;
}

static int read_case_device(struct reading *g, struct hypothetical *to)
{
    const char *id = source_of(g, g->own->device != NULL)->device;
    if (id != NULL && id[0] != '\0')
        TRY(read_name(&g->r, "device", id, to->device.id));

    const char *spiffe_id = source_of(g, g->own->spiffe_id != NULL)->spiffe_id;
    if (spiffe_id != NULL && spiffe_id[0] != '\0' && spiffe_id_of(spiffe_id) == NULL)
        return read_fail(&g->r, ERR_FORMAT, "spiffe_id", "must be like spiffe://example.org/web");
    WORDS_COPY(to->spiffe_id, spiffe_id != NULL ? spiffe_id : "");

    const char *ca = source_of(g, g->own->ca != NULL)->ca;
    to->has_ca = ca == NULL || ca[0] != '\0';
    if (!to->has_ca && to->device.id[0] != '\0')
        return read_fail(&g->r, ERR_FORMAT, "ca", "an enrolled workload has a CA; for a guest write device: \"\" too");
    if (ca != NULL && to->has_ca)
        TRY(read_hex(&g->r, "ca", ca, to->ca, HASH_LEN));
    return 0;
}

static int read_pieces(struct reading *g, struct hypothetical *to)
{
    const struct raw_case *from = source_of(g, g->usual->shows_count == 0 || has_list(g, "shows", g->own->shows_count));
    char place[sizeof(g->r.at)];
    memcpy(place, g->r.at, sizeof(place));

    for (size_t i = 0; i < from->shows_count; i++) {
        struct reference piece = {.known = NULL};
        reader_at(&g->r, "%s.shows[%zu]", place, i);
        TRY(reference_read(&g->r, &from->shows[i].evidence, &piece));
        if (piece.why_unknown != NULL)
            return err_set(g->r.err, ERR_FORMAT, "%s", piece.why_unknown);
        if (piece.known == NULL)
            return read_fail(&g->r, ERR_FORMAT, "evidence.format", "there is no format %s", piece.format);
        if (hypothetical_add_evidence(to, &piece, NULL, 0) != 0)
            return read_fail(&g->r, ERR_FORMAT, NULL, "a node accepts at most %d pieces of evidence", EVIDENCE_SET_MAX);
    }
    return 0;
}

/* Different groups may list the same name with different keys. All of those keys count as having signed. */
static int read_approvers(struct reading *g, struct hypothetical *to)
{
    const struct raw_case *from =
        source_of(g, g->usual->approvers_count == 0 || has_list(g, "approvers", g->own->approvers_count));
    const struct policy *p = &g->policy->policy;
    for (size_t i = 0; i < from->approvers_count; i++) {
        size_t before = to->approver_count;
        for (const struct approver_set *set = p->approver_sets;
             set != NULL && set < p->approver_sets + p->approver_set_count; set++)
            for (size_t j = 0; j < set->count && to->approver_count < HYPOTHETICAL_APPROVERS_MAX; j++)
                if (str_equal(set->people[j].key.name, from->approvers[i]))
                    to->approvers[to->approver_count++] = &set->people[j];

        if (to->approver_count == before)
            return read_fail(&g->r, ERR_FORMAT, "approvers", "the policy has no approver '%.64s'", from->approvers[i]);
    }
    return 0;
}

static bool add_signer(const struct policy *p, const char *name, struct vouchers *to)
{
    bool is_known = false;
    for (size_t s = 0; s < p->stage_count; s++) {
        const struct note_key *signer;
        for (size_t i = 0; (signer = vouched_signer(&p->stages[s].factors, i)) != NULL; i++) {
            if (!str_equal(signer->name, name))
                continue;
            vouchers_add(to, signer);
            is_known = true;
        }
    }
    return is_known;
}

static int read_vouchers(struct reading *g, struct hypothetical *to)
{
    const struct raw_case *from =
        source_of(g, g->usual->vouched_by_count == 0 || has_list(g, "vouched_by", g->own->vouched_by_count));
    for (size_t i = 0; i < from->vouched_by_count; i++)
        if (!add_signer(&g->policy->policy, from->vouched_by[i], &to->vouchers))
            return read_fail(&g->r, ERR_FORMAT, "vouched_by", "the policy has no signer '%.64s'", from->vouched_by[i]);
    return 0;
}

/* ---- what is expected */

static int read_templates(struct reading *g, struct test_case *c)
{
    const struct policy *p = &g->policy->policy;
    const struct policy_template *t = g->own->template != NULL ? policy_template(p, g->own->template) : NULL;
    const struct policy_class *class = g->own->class != NULL ? policy_class(p, g->own->class) : NULL;
    if (g->own->template != NULL && t == NULL)
        return read_fail(&g->r, ERR_FORMAT, "template", "the policy does not define this name");
    if (g->own->class != NULL && class == NULL)
        return read_fail(&g->r, ERR_FORMAT, "class", "the policy does not define this name");

    c->templates = t != NULL ? 1u << (t - p->templates) : (1u << p->template_count) - 1;
    c->templates &= class != NULL ? class->templates : ~0u;
    if (c->templates == 0)
        return read_fail(&g->r, ERR_FORMAT, "class", "this class may not use that template");
    return 0;
}

static int read_expected(struct reading *g, struct test_case *c)
{
    static const int reasons[] = {ERR_DEVICE, ERR_NETWORK, ERR_TIME, ERR_EVIDENCE, ERR_APPROVALS, ERR_POLICY};
    const struct raw_case *own = source_of(g, true);
    const struct policy *p = &g->policy->policy;
    bool has_stage = own->stage == NULL;
    c->name = own->name;
    c->stage = own->stage;
    c->is_released = own->expect == EXPECT_RELEASED;

    if (c->is_released && (own->stage != NULL || own->reason != NULL))
        return read_fail(&g->r, ERR_FORMAT, "expect", "stage and reason are only valid with refused");

    for (size_t i = 0; !has_stage && i < p->stage_count; i++)
        has_stage = str_equal(p->stages[i].name, own->stage);
    if (!has_stage)
        return read_fail(&g->r, ERR_FORMAT, "stage", "the policy does not define this name");

    if (own->reason != NULL) {
        for (size_t i = 0; i < COUNT_OF(reasons); i++)
            if (str_equal(own->reason, err_name(reasons[i])))
                c->reason = reasons[i];
        if (c->reason == 0)
            return read_fail(&g->r, ERR_FORMAT, "reason",
                             "must be one of device, network, time, evidence, approvals, policy");
    }
    return read_templates(g, c);
}

static int read_case(struct reading *g, struct test_case *c)
{
    TRY(read_expected(g, c));
    TRY(read_case_device(g, &c->workload));
    TRY(read_case_address(g, &c->workload));
    TRY(read_case_time(g, &c->workload));
    TRY(read_case_secret(g, &c->workload));
    TRY(read_pieces(g, &c->workload));
    TRY(read_vouchers(g, &c->workload));
    return read_approvers(g, &c->workload);
}

static int read_cases(struct reading *g, const struct raw_file *raw, cases_visit visit, void *arg)
{
    if (!str_equal(raw->enfilade, "cases/v1"))
        return read_fail(&g->r, ERR_FORMAT, "enfilade", "must be cases/v1");

    g->usual = &raw->usual;
    for (; g->index < raw->cases_count; g->index++) {
        struct test_case c = {.name = NULL};
        g->own = &raw->cases[g->index];
        int rc = read_case(g, &c);
        if (rc == 0)
            visit(arg, &c);
        hypothetical_done(&c.workload);
        TRY(rc);
    }
    return 0;
}

int cases_each(const char *path, const struct document *policy, cases_visit visit, void *arg, struct err *err)
{
    CLEANUP(arena_done) struct arena memory = {0};
    CLEANUP(buf_done) struct buf file;
    void *raw = NULL;
    factors_fields_init();
    int rc = file_read(path, CASES_FILE_MAX, &file, err);
    if (rc == 0)
        rc = yaml_load(buf_view(&file), path, &file_value, &raw, err);
    struct reading g = {.r = {.text = buf_view(&file), .source = path, .err = err, .memory = &memory},
                        .policy = policy};

    if (rc == 0)
        rc = read_cases(&g, raw, visit, arg);
    if (rc == ERR_FORMAT)
        rc = err_recode(err, ERR_CONFIG);

    yaml_free(&file_value, raw);
    return rc;
}
