/* approvers: reads a policy's sets of approvers, and resolves the factors that refer to them. */
#include "common/documents/approvers.h"
#include <inttypes.h>
#include <string.h>

#define PEOPLE_MAX 64
#define DEVICES_MAX 64

struct raw_approver {
    char *key, **devices;
    unsigned devices_count;
};
static const cyaml_schema_field_t approver_fields[] = {
    FIELD_TEXT("key", struct raw_approver, key),
    FIELD_TEXTS("devices", CYAML_FLAG_OPTIONAL, struct raw_approver, devices, 1, DEVICES_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t approver_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_approver, approver_fields)};
static const cyaml_schema_field_t set_fields[] = {
    FIELD_TEXT("name", struct raw_approver_set, name),
    CYAML_FIELD_SEQUENCE("people", CYAML_FLAG_POINTER, struct raw_approver_set, people, &approver_schema, 1,
                         PEOPLE_MAX),
    CYAML_FIELD_END,
};
const cyaml_schema_value_t approver_set_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_approver_set, set_fields)};

/* Adds a person to the set. Names must differ too, or a person with two keys would count twice. */
static int read_person(struct reader *r, const struct raw_approver *raw, struct approver_set *set)
{
    struct approver *who = &set->people[set->count];
    TRY(read_vkey(r, "key", raw->key, &who->key));
    if (strlen(who->key.name) > NAME_MAX_LEN)
        return read_fail(r, ERR_FORMAT, "key", "a person's name has at most %d characters", NAME_MAX_LEN);

    for (size_t i = 0; i < set->count; i++) {
        const struct note_key *other = &set->people[i].key;
        if (str_equal(other->name, who->key.name) || memcmp(other->public, who->key.public, ED25519_PUBLIC_LEN) == 0)
            return read_fail(r, ERR_FORMAT, "key", "the same name or key as people[%zu]; list each person only once",
                             i);
    }

    set->count++;
    return read_names(r, "devices", raw->devices, raw->devices_count, &who->devices, &who->device_count);
}

static const struct approver_set *find_set(const struct policy *p, const char *name)
{
    for (size_t i = 0; i < p->approver_set_count; i++)
        if (str_equal(p->approver_sets[i].name, name))
            return &p->approver_sets[i];
    return NULL;
}

static int read_set(struct reader *r, const struct raw_approver_set *raw, struct policy *p)
{
    size_t index = p->approver_set_count;
    struct approver_set *set = &p->approver_sets[index];

    reader_at(r, "approvers[%zu]", index);
    TRY(read_name(r, "name", raw->name, set->name));
    if (find_set(p, set->name) != NULL)
        return read_fail(r, ERR_FORMAT, "name", "an earlier set has this name");

    TRY(read_array(r, raw->people_count, sizeof(*set->people), &set->people));
    for (size_t i = 0; i < raw->people_count; i++) {
        reader_at(r, "approvers[%zu].people[%zu]", index, i);
        TRY(read_person(r, &raw->people[i], set));
    }

    p->approver_set_count++;
    return 0;
}

static int resolve(struct reader *r, const struct policy *p, struct approvals_terms *t)
{
    t->set = find_set(p, t->of);
    if (t->set == NULL)
        return read_fail(r, ERR_FORMAT, "approvals.of", "no set named %s is listed under approvers", t->of);
    if (t->count > t->set->count)
        return read_fail(r, ERR_FORMAT, "approvals.count", "%u, but %s has only %zu people", t->count, t->of,
                         t->set->count);
    if (t->within_ms > p->chain_lifetime_ms)
        return read_fail(r, ERR_FORMAT, "approvals.within_s",
                         "longer than chain_lifetime_s (%" PRIu64 "): "
                         "a walk cannot outlast its chain, so raise chain_lifetime_s",
                         p->chain_lifetime_ms / 1000);
    return 0;
}

static int resolve_tree(struct reader *r, const struct policy *p, const struct factor *top, const struct factor *f)
{
    for (size_t i = 0; i < f->child_count; i++)
        TRY(resolve_tree(r, p, top, &f->children[i]));
    if (f->type != &approvals_factor)
        return 0;

    struct approvals_terms *t = (struct approvals_terms *)f->terms; /* not yet immutable */
    reader_at(r, "%s", t->place);
    if (t != approvals_in(top))
        return read_fail(r, ERR_FORMAT, "approvals",
                         "a stage can have only one approvals factor; give the second set its own stage");
    return resolve(r, p, t);
}

int approvers_read(struct reader *r, const struct raw_approver_set *raw, size_t count, struct policy *p)
{
    TRY(read_array(r, count, sizeof(*p->approver_sets), &p->approver_sets));
    for (size_t i = 0; i < count; i++)
        TRY(read_set(r, &raw[i], p));

    for (size_t i = 0; i < p->stage_count; i++)
        TRY(resolve_tree(r, p, &p->stages[i].factors, &p->stages[i].factors));
    return 0;
}
