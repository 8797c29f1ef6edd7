/* describe_root: compares the roles, auditors, device CAs and rules for admission of two roots. */
#include "common/net/certificate.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/publish/status_keys.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/client/join/join_request.h"
#include <inttypes.h>
#include <string.h>

#define QUOTED_NAME_MAX (4 * CERTIFICATE_NAME_MAX + 1)

static bool has_key(const struct note_key *keys, size_t count, const struct note_key *key)
{
    for (size_t i = 0; i < count; i++)
        if (str_equal(keys[i].name, key->name) && memcmp(keys[i].public, key->public, ED25519_PUBLIC_LEN) == 0)
            return true;
    return false;
}

static const struct {
    const char *people, *subject;
} role_words[ROLE_COUNT] = {
    [ROLE_ROOT] = {"The administrators", "keys"},
    [ROLE_ROSTER] = {"The holders of the roster role", "nodes"},
    [ROLE_INVENTORY] = {"The holders of the inventory role", "workloads"},
    [ROLE_POLICY] = {"The holders of the policy role", "policies"},
    [ROLE_STATUS] = {"The signers of the status", "the status"},
};

static bool repeats_root_role(const struct document *root, enum role role)
{
    const struct role_keys *a = &root->root.role[ROLE_ROOT], *b = &root->root.role[role];
    return a != b && a->threshold == b->threshold && a->count == b->count &&
           memcmp(a->keys, b->keys, b->count * sizeof(*b->keys)) == 0;
}

static void describe_holders(const struct document *root, enum role role, struct change_words *w)
{
    const struct role_keys *b = &root->root.role[role];
    const struct description head =
        printed_text("%s (%u of %zu must sign) include", role_words[role].people, b->threshold, b->count);

    const bool is_list = w->is_grouped && b->count > 1;
    if (is_list)
        change_words_add(w, WORDS_CHANGES, "%s:", head.text);
    for (size_t i = 0; i < b->count; i++)
        change_words_add(w, WORDS_CHANGES, "%s %s%s", is_list ? " " : head.text, describe_key(root, &b->keys[i]).text,
                         is_list ? "" : ".");
}

/* The founder alone chose the keys of the founding root. Its successor is therefore described in full. */
static void describe_first_roles(const struct document *next, struct change_words *w)
{
    struct access_names subjects = {.count = 0};
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        if (repeats_root_role(next, role)) {
            access_names_add(&subjects, role_words[role].subject);
            continue;
        }

        describe_holders(next, role, w);
    }

    const bool is_usual = subjects.count == ROLE_COUNT - 2 && !repeats_root_role(next, ROLE_STATUS);
    if (subjects.count > 0 && !(w->is_grouped && is_usual))
        change_words_add(w, WORDS_CHANGES, "The administrators decide on %s.", access_names_describe(&subjects).text);
}

static void describe_holder(const struct document *next, enum role role, const struct note_key *key, bool is_added,
                            struct change_words *w)
{
    const bool retires = role == ROLE_STATUS && !role_keys_include(&next->root.role[role], key->public);
    if (w->is_short)
        change_words_add(w, WORDS_CHANGES, "%s %s include %s.", role_words[role].people, is_added ? "now" : "no longer",
                         describe_key(next, key).text);
    else
        change_words_add(w, WORDS_CHANGES, "The %s role %s %s.%s", role_name(role), is_added ? "gains" : "loses",
                         describe_key(next, key).text,
                         retires ? " Afterwards, destroy that key and its backups, because older roots still list it."
                                 : "");
}

static void describe_role(const struct document *before, const struct document *next, enum role role,
                          struct change_words *w)
{
    const struct role_keys *a = &before->root.role[role], *b = &next->root.role[role];
    const char *name = role_name(role);
    for (size_t i = 0; i < a->count; i++)
        if (!has_key(b->keys, b->count, &a->keys[i]))
            describe_holder(next, role, &a->keys[i], false, w);

    size_t new_count = 0;
    for (size_t i = 0; i < b->count; i++) {
        if (!has_key(a->keys, a->count, &b->keys[i]))
            describe_holder(next, role, &b->keys[i], true, w);
        new_count += !role_keys_include(a, b->keys[i].public);
    }

    if (a->threshold != b->threshold)
        change_words_add(w, b->threshold < a->threshold ? WORDS_WEAKER : WORDS_CHANGES,
                         "The %s role needs %u of %zu signatures instead of %u of %zu.", name, b->threshold, b->count,
                         a->threshold, a->count);
    if (role == ROLE_STATUS && b->count == 1 && a->count > 1)
        change_words_add(w, WORDS_WEAKER,
                         "Only one status key remains, so all secrets stop opening within days if its signer stops.");

    const bool is_repeated = repeats_root_role(before, role) && repeats_root_role(next, role);
    const bool has_more_signers = role != ROLE_STATUS && b->count > a->count && b->threshold == a->threshold;
    if (has_more_signers && !before->root.is_founding && !is_repeated)
        change_words_add(w, WORDS_WEAKER,
                         "%s get more keys, and their threshold stays: any %u of %zu can sign, instead of %u of %zu. "
                         "Each key counts, so do not sign if one person would have two of them.",
                         role_words[role].people, b->threshold, b->count, a->threshold, a->count);

    w->gives_access |= new_count > 0;
    if (role == ROLE_STATUS)
        new_count -= w->returning_key_count;

    const bool is_enough = new_count >= b->threshold;
    if (new_count > 0 && !before->root.is_founding && !is_repeated)
        change_words_add(w, WORDS_WEAKER, "%s have %zu new key%s%s.", role_words[role].people, new_count,
                         description_plural(new_count),
                         is_enough ? ", which is enough to sign without any earlier key" : "");
}

static void describe_roles(const struct document *before, const struct document *next, struct change_words *w)
{
    const size_t said_len = w->lines[WORDS_CHANGES].len + w->lines[WORDS_WEAKER].len;
    describe_role(before, next, ROLE_ROOT, w);
    const bool has_changed = w->lines[WORDS_CHANGES].len + w->lines[WORDS_WEAKER].len > said_len;

    struct access_names repeating = {.count = 0};
    for (enum role role = ROLE_ROOT + 1; role < ROLE_COUNT; role++) {
        const bool is_repeated =
            role != ROLE_STATUS && repeats_root_role(before, role) && repeats_root_role(next, role);
        if (w->is_grouped && is_repeated)
            access_names_add(&repeating, role_name(role));
        else
            describe_role(before, next, role, w);
    }

    if (has_changed && repeating.count > 0)
        change_words_add(w, WORDS_CHANGES, "What changes for the root role also changes for the %s role%s.",
                         access_names_describe(&repeating).text, description_plural(repeating.count));
}

/* A change that leaves such a role as it is weakens nothing. `network status` keeps warning of it. */
static void describe_spare_key(const struct root *before, const struct root *next, struct change_words *w)
{
    const struct role_keys *a = &before->role[ROLE_ROOT], *b = &next->role[ROLE_ROOT];
    if (b->count <= b->threshold && !role_keys_are_equivalent(a, b))
        change_words_add(w, WORDS_WEAKER,
                         "The root role needs %u of %zu keys, so one lost key would end all changes that it must sign: "
                         "nobody could replace a key or lift a halt any more.",
                         b->threshold, b->count);
}

static void describe_auditors(const struct document *before, const struct document *next, struct change_words *w)
{
    const struct root *a = &before->root, *b = &next->root;
    for (size_t i = 0; i < a->auditor_count; i++)
        if (!has_key(b->auditors, b->auditor_count, &a->auditors[i]))
            change_words_add(w, WORDS_CHANGES, "Remove the auditor %s.", describe_key(next, &a->auditors[i]).text);
    for (size_t i = 0; i < b->auditor_count; i++)
        if (!has_key(a->auditors, a->auditor_count, &b->auditors[i]))
            change_words_add(w, w->is_short ? WORDS_ACCESS : WORDS_CHANGES,
                             "Add the auditor %s, who can read all documents and logs.",
                             describe_key(next, &b->auditors[i]).text);
}

/* The CA's maker chose its name, which must not be able to end the quotation. */
static void quote_name(struct bytes der, char ret[QUOTED_NAME_MAX])
{
    char name[CERTIFICATE_NAME_MAX + 1];
    size_t len = 0;
    if (certificate_name(der, name) != 0)
        name[0] = '\0';

    for (const char *c = name; *c != '\0'; c++) {
        if (*c == '"' || *c == '\\') {
            memcpy(ret + len, *c == '"' ? "\\x22" : "\\x5c", sizeof("\\x22"));
            len += strlen("\\x22");
        } else {
            ret[len++] = *c;
        }
    }
    ret[len] = '\0';
}

static void describe_cas(const char *verb, const struct root *in, const struct root *not_in, bool is_weaker,
                         struct change_words *w)
{
    if (in->device_cas == NULL)
        return;

    for (const struct certificate *ca = in->device_cas; ca < in->device_cas + in->device_ca_count; ca++) {
        const struct bytes der = BYTES(ca->der, ca->len);
        size_t i = 0;
        while (i < not_in->device_ca_count &&
               !bytes_equal(der, BYTES(not_in->device_cas[i].der, not_in->device_cas[i].len)))
            i++;
        if (i < not_in->device_ca_count)
            continue;

        char name[QUOTED_NAME_MAX], fingerprint[JOIN_FINGERPRINT_LEN + 1];
        quote_name(der, name);
        join_request_fingerprint(der, fingerprint);
        change_words_add(w, WORDS_CHANGES, "%s the device CA \"%s\" (fingerprint %s).", verb, name, fingerprint);
        if (is_weaker)
            change_words_add(w, WORDS_WEAKER, "Nodes accept the certificates of the device CA \"%s\" (fingerprint %s).",
                             name, fingerprint);
    }
}

static void describe_admission(const struct root *before, const struct root *next, struct change_words *w)
{
    if (before->admits_enrolled_keys && !next->admits_enrolled_keys)
        change_words_add(w, WORDS_CHANGES, "Every workload needs a certificate of a device CA again.");
    if (before->admits_enrolled_keys || !next->admits_enrolled_keys)
        return;

    const bool is_usual = before->is_founding && next->device_ca_count == 0;
    if (!(w->is_grouped && is_usual))
        change_words_add(w, WORDS_CHANGES, "Enrolled workloads connect with their keys, and need no certificate.");
    if (!before->is_founding)
        change_words_add(w, WORDS_WEAKER,
                         "The inventory role alone admits a workload, even if its certificate has expired or its CA "
                         "is removed.");
}

void describe_root_in_force(const struct document *root, const struct document *next_or_null, struct change_words *w)
{
    const struct root empty = {.is_founding = true};
    const bool has_first_roles = root->root.is_founding && next_or_null != NULL && !next_or_null->root.is_founding;
    if (!has_first_roles) /* describe_root states those in full, and the founding key loses all */
        describe_first_roles(root, w);

    for (size_t i = 0; i < root->root.auditor_count; i++)
        change_words_add(w, WORDS_CHANGES, "The auditor %s can read all documents and logs.",
                         describe_key(root, &root->root.auditors[i]).text);

    describe_admission(&empty, &root->root, w);
    describe_cas("The root has", &root->root, &empty, false, w);
}

void describe_returning_keys(const struct document *before, const struct document *next, const struct shelf *live,
                             struct change_words *w)
{
    const struct role_keys *role = &next->root.role[ROLE_STATUS];
    w->returning_key_count = 0;
    for (size_t i = 0; i < role->count; i++) {
        if (!status_keys_was_removed(live, before, role->keys[i].public))
            continue;

        w->returning_key_count++;
        change_words_add(
            w, WORDS_WEAKER,
            "The status key of %s was removed earlier, and returns. Whoever has kept a copy can halt and revoke again.",
            describe_key(next, &role->keys[i]).text);
    }
}

void describe_root(const struct document *before, const struct document *next, struct remote *r, struct change_words *w)
{
    if (!before->root.is_founding && next->root.is_founding)
        change_words_add(w, WORDS_WEAKER, "The root is marked as a founding root.");

    if (before->root.is_founding && !next->root.is_founding)
        describe_first_roles(next, w);
    else
        describe_roles(before, next, w);

    describe_spare_key(&before->root, &next->root, w);
    describe_auditors(before, next, w);
    describe_hardware_marks(before, next, w);
    describe_owners(before, next, r, w);
    describe_admission(&before->root, &next->root, w);
    describe_cas("Remove", &before->root, &next->root, false, w);
    describe_cas("Add", &next->root, &before->root, !before->root.is_founding, w);

    if (next->root.clock_resets < before->root.clock_resets)
        change_words_add(w, WORDS_WEAKER, "The root omits a reset of the clock, so a proof could hide walks.");
    if (before->root.tag_profile != next->root.tag_profile)
        change_words_add(w, WORDS_WEAKER, "The tag profile is %" PRIu64 " instead of %" PRIu64 ".",
                         next->root.tag_profile, before->root.tag_profile);
}
