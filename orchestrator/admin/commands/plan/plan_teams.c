/* plan_teams: gives each of the file's prefixes its first key, and appends the grants and removals that lead to the
 * file's holders and writers. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "common/documents/write.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_leaver.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct building {
    struct planning *plan;
    const struct root *before;
    struct root *next;
    struct leaver_teams teams;
    struct err *err;
};

static bool lists_key(const struct network_file *f, char *const *names, size_t count, const uint8_t *key)
{
    for (size_t i = 0; i < count; i++)
        if (change_keys_include(network_file_key(f, names[i]), 1, key))
            return true;
    return false;
}

static int append(struct building *b, const struct root_owner *o, enum team_role role, const struct note_key *key)
{
    if (b->next->team_line_count == ROOT_TEAM_LINES_MAX)
        return err_set(b->err, ERR_FULL, "a root has at most %u grants and removals", ROOT_TEAM_LINES_MAX);

    struct team_line *line = &b->next->team_lines[b->next->team_line_count++];
    *line = (struct team_line){.role = role, .key = *key};
    memcpy(line->team, o->key.public, sizeof(line->team));
    memcpy(line->prefix, o->prefix, sizeof(line->prefix));
    return 0;
}

/* ---- first keys */

/* A holder who moves to a hardware key hands the prefix over with the old key. If that is lost, `add` also names the
 * prefix under --team. */
static bool moves_to_hardware(const struct building *b, const struct root_owner *old, const char *name)
{
    const struct plan_access *access = b->plan->options->access;
    const struct file_holder *h = network_file_holder(b->plan->file, name);
    if (h->parsed_hardware == HARDWARE_NONE || (access != NULL && json_object_get(access->teams, old->prefix) != NULL))
        return false;

    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(b->before, old, TEAM_HOLDER, holders);
    for (size_t i = 0; i < count; i++)
        if (str_equal(change_key_name(b->plan->file->network, holders[i]), name))
            return true;
    return false;
}

/* A prefix keeps its first key as long as one of its holders stays. Otherwise a new owner takes it over. */
static const struct note_key *find_kept_key(const struct building *b, const struct file_owner *wanted)
{
    const struct root_owner *old = root_find_prefix(b->before, wanted->parsed_prefix);
    for (size_t i = 0; old != NULL && i < wanted->member_count; i++)
        if (plan_is_member(b->before, old, TEAM_HOLDER, network_file_key(b->plan->file, wanted->members[i])->public) ||
            moves_to_hardware(b, old, wanted->members[i]))
            return &old->key;
    return NULL;
}

/* A team that has ended counts too, because its policies may still be in force. */
static bool identifies_owner(const struct root *root, const uint8_t *key)
{
    for (size_t i = 0; i < root->owner_count; i++)
        if (change_keys_include(&root->owners[i].key, 1, key))
            return true;
    for (size_t i = 0; i < root->team_line_count; i++)
        if (memcmp(root->team_lines[i].team, key, ED25519_PUBLIC_LEN) == 0)
            return true;
    return false;
}

/* Policies name their owners only by first keys, so all teams with the same one must sign each other's policies. */
static const struct note_key *choose_key(const struct building *b, const struct file_owner *wanted)
{
    for (size_t i = 0; i < wanted->member_count; i++) {
        const struct note_key *key = network_file_key(b->plan->file, wanted->members[i]);
        if (!identifies_owner(b->next, key->public))
            return key;
    }
    return network_file_key(b->plan->file, wanted->members[0]);
}

/* Messages and first policies call an owner after its first holder, so the holder of this key becomes that. */
static void set_owner(struct building *b, size_t index, const struct note_key *key)
{
    struct file_owner *wanted = &b->plan->file->owners[index];
    b->next->owners[index].key = *key;
    WORDS_COPY(b->next->owners[index].prefix, wanted->parsed_prefix);
    memcpy(wanted->team, key->public, sizeof(wanted->team));

    for (size_t i = 1; i < wanted->holders_count; i++) {
        char *name = wanted->holders[i];
        if (!lists_key(b->plan->file, &name, 1, key->public))
            continue;
        memmove(&wanted->holders[1], &wanted->holders[0], i * sizeof(name));
        wanted->holders[0] = name;
    }
}

/* Those who have the least choice choose first. */
static void set_owners(struct building *b)
{
    const struct network_file *f = b->plan->file;
    b->next->owner_count = f->owners_count;
    for (size_t i = 0; i < f->owners_count; i++) {
        const struct note_key *kept = find_kept_key(b, &f->owners[i]);
        if (kept != NULL)
            set_owner(b, i, kept);
    }

    for (size_t count = 1; count <= TEAM_MEMBERS_MAX; count++)
        for (size_t i = 0; i < f->owners_count; i++)
            if (f->owners[i].member_count == count && b->next->owners[i].key.name[0] == '\0')
                set_owner(b, i, choose_key(b, &f->owners[i]));
}

/* A grant or removal covers every name below its prefix that has the same first key. */
static int check_nesting(const struct building *b)
{
    for (size_t i = 0; i < b->next->owner_count; i++)
        for (size_t k = 0; k < b->next->team_line_count; k++) {
            const struct root_owner *inner = &b->next->owners[i];
            const struct team_line *line = &b->next->team_lines[k];
            if (team_line_covers(line, inner->key.public, inner->prefix) && !str_equal(line->prefix, inner->prefix))
                return err_set(b->err, ERR_CONFIG,
                               "the prefix %s lies inside '%s', whose team also decides about it, because both began "
                               "with the key %s. Avoid nested prefixes: choose one that does not begin with another, "
                               "or give the inner one to other owners",
                               inner->prefix, line->prefix, inner->key.name);
        }
    return 0;
}

/* ---- grants */

static int grant(struct building *b, const struct root_owner *o, enum team_role role, const char *name)
{
    const struct note_key *key = network_file_key(b->plan->file, name);
    const char *path = b->plan->options->path;
    if (plan_is_member(b->next, o, role, key->public))
        return 0;

    if (role == TEAM_WRITER && plan_is_member(b->next, o, TEAM_HOLDER, key->public))
        return err_set(b->err, ERR_CONFIG, "%s: %s is a holder of '%s', and needs a new key to become a writer", path,
                       name, o->prefix);
    for (size_t i = 0; i < b->next->team_line_count; i++) {
        const struct team_line *line = &b->next->team_lines[i];
        if (line->role == TEAM_REMOVED && team_line_is_of(line, o->key.public, o->prefix) &&
            change_keys_include(&line->key, 1, key->public))
            return err_set(b->err, ERR_CONFIG,
                           "%s: %s was removed from '%s' for ever. Name somebody else, or choose another prefix. "
                           "Otherwise that person needs a new key from `enfilade connect`",
                           path, name, o->prefix);
    }

    const struct note_key *known = plan_root_find(b->before, key->public);
    return append(b, o, role, known != NULL ? known : key);
}

static int add_grants(struct building *b)
{
    const struct network_file *f = b->plan->file;
    for (size_t i = 0; i < f->owners_count; i++) {
        const struct file_owner *wanted = &f->owners[i];
        for (size_t k = 0; k < wanted->member_count; k++)
            TRY(grant(b, &b->next->owners[i], TEAM_HOLDER, wanted->members[k]));
        for (size_t k = 0; k < wanted->writers_count; k++)
            TRY(grant(b, &b->next->owners[i], TEAM_WRITER, wanted->writers[k]));
    }
    return 0;
}

/* ---- removals */

static bool stays(const struct building *b, const struct root_owner *old, const uint8_t *key)
{
    const struct network_file *f = b->plan->file;
    const struct root_owner *now = root_find_prefix(b->next, old->prefix);
    if (now != NULL && change_keys_include(&now->key, 1, old->key.public)) {
        const struct file_owner *wanted = &f->owners[now - b->next->owners];
        return lists_key(f, wanted->members, wanted->member_count, key) ||
               lists_key(f, wanted->writers, wanted->writers_count, key);
    }
    if (change_team_has_lines(b->before, old->key.public, old->prefix))
        return false;

    /* A sole owner whose prefix goes to somebody else gets a removal only if he leaves altogether, so that prefixes can
     * be rearranged. Without one, nodes still refuse his records for that prefix. */
    return b->plan->live->remote == NULL || team_has_member(b->next, NULL, key, TEAM_HOLDER);
}

static int remove_leavers(struct building *b, const struct root_owner *old, enum team_role role)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(b->before, old, role, members);
    for (size_t i = 0; i < count; i++)
        if (!stays(b, old, members[i]->public))
            TRY(append(b, old, TEAM_REMOVED, members[i]));
    return 0;
}

/* If there are too many, the older versions are left out first. The description names what is missing. */
static void fill_list(struct planning *p, const struct leaver_documents *found, bool saves_room, struct removal *list)
{
    const size_t count = min_size(found->count, REMOVAL_KEPT_MAX);
    list->kept = alloc_in(&p->memory, count + 1, HASH_LEN);

    for (size_t i = 0; i < found->count && list->count < count; i++) {
        const bool is_repeat = i > 0 && hash_equal(found->at[i].hash, found->at[i - 1].hash);
        const bool is_spared = saves_room && found->at[i].kind == LEAVER_OTHER_POLICY;
        if (!is_repeat && !is_spared && change_leaver_should_keep(&found->at[i]))
            memcpy(list->kept[list->count++], found->at[i].hash, HASH_LEN);
    }
    qsort(list->kept, list->count, HASH_LEN, hash_compare);
}

static int write_list(struct building *b, struct team_line *removal, bool saves_room)
{
    struct planning *p = b->plan;
    const struct document *current = plan_current(p, DOCUMENT_ROOT);
    if (p->live->remote == NULL)
        return err_set(b->err, ERR_USAGE, "removing %s needs a connection, to list what that key has signed",
                       removal->key.name);

    /* The text does not depend on the time, so that planning twice gives the same change. */
    struct document list = {.type = DOCUMENT_REMOVAL, .version = 1, .issued_ms = current->issued_ms};
    memcpy(list.network, current->network, sizeof(list.network));
    (void)snprintf(list.name, sizeof(list.name), "line-%td", removal - b->next->team_lines + 1);

    CLEANUP(change_leaver_done) struct leaver_documents found = {0};
    const struct document next = {.root = *b->next};
    const struct change *proposal = p->options->proposal;
    const struct document *proposed = proposal != NULL ? change_find(proposal, 1, DOCUMENT_REMOVAL, list.name) : NULL;
    if (proposed != NULL) {
        list.removal = proposed->removal;
    } else {
        TRY(change_leaver_find(p->live->remote, &b->teams, &next, removal, &found, b->err));
        fill_list(p, &found, saves_room, &list.removal);
    }

    struct buf *text = &p->removals[p->removal_count++];
    buf_done(text);
    TRY(document_write(&list, text, b->err));
    sha256(buf_view(text), removal->list_hash);
    return 0;
}

static int write_lists(struct building *b, size_t first, bool saves_room)
{
    b->plan->removal_count = 0;
    for (size_t i = first; i < b->next->team_line_count; i++)
        TRY(write_list(b, &b->next->team_lines[i], saves_room));
    return 0;
}

/* The root must keep room for the removal of every member. A removal itself takes none of the rest. */
static int check_room(const struct building *b)
{
    const size_t count = team_count_needed_lines(b->next);
    if (count > ROOT_TEAM_LINES_MAX && count > team_count_needed_lines(b->before))
        return err_set(b->err, ERR_FULL,
                       "a root has at most %u grants and removals, and keeps room to remove every member",
                       ROOT_TEAM_LINES_MAX);
    return 0;
}

static int add_removals(struct building *b)
{
    const size_t first = b->next->team_line_count;
    for (size_t i = 0; i < b->before->owner_count; i++) {
        TRY(remove_leavers(b, &b->before->owners[i], TEAM_HOLDER));
        TRY(remove_leavers(b, &b->before->owners[i], TEAM_WRITER));
    }
    TRY(check_room(b));

    b->plan->removals = alloc_in(&b->plan->memory, b->next->team_line_count - first + 1, sizeof(struct buf));
    int rc = write_lists(b, first, false);
    if (rc == 0 && plan_size_has_long_lists(b->plan))
        rc = write_lists(b, first, true);
    change_leaver_teams_done(&b->teams);
    return rc;
}

/* ---- all prefixes */

static bool has_same_owners(const struct root *before, const struct root *next)
{
    bool is_same = before->owner_count == next->owner_count && before->team_line_count == next->team_line_count;
    for (size_t i = 0; is_same && i < next->owner_count; i++)
        is_same = root_owner_has_key(root_find_prefix(before, next->owners[i].prefix), next->owners[i].key.public);
    return is_same;
}

int plan_teams(struct planning *p, struct root *next, bool *differs, struct err *err)
{
    struct building b = {.plan = p, .before = &plan_current(p, DOCUMENT_ROOT)->root, .next = next, .err = err};
    next->owners = alloc_in(&p->memory, p->file->owners_count + 1u, sizeof(*next->owners));
    next->team_lines = alloc_in(&p->memory, ROOT_TEAM_LINES_MAX, sizeof(*next->team_lines));
    for (; next->team_line_count < b.before->team_line_count; next->team_line_count++)
        next->team_lines[next->team_line_count] = b.before->team_lines[next->team_line_count];

    set_owners(&b);
    TRY(add_grants(&b));
    TRY(add_removals(&b));
    TRY(check_nesting(&b));

    *differs |= !has_same_owners(b.before, next);
    return 0;
}
