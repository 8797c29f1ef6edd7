/* depot_teams: saves the removals' lists in the state directory, apart from the other documents. */
#include "orchestrator/documents/depot_teams.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/shelf_records.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>

static const struct document *root_of(const struct depot *d)
{
    return shelf_root(d->shelf);
}

/* ---- the lists */

static bool path_of(const struct depot *d, const uint8_t hash[HASH_LEN], char ret[PATH_MAX])
{
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES(hash, HASH_LEN), hex);
    return d->keeps && snprintf(ret, PATH_MAX, "%s/removal-%s.list", d->config->state, hex) < PATH_MAX;
}

/* After a failure, the list is fetched again at the next start. */
void depot_teams_save_list(const struct depot *d, const struct document *list)
{
    char path[PATH_MAX];
    if (path_of(d, list->hash, path))
        (void)!file_write(path, list->note, 0644, NULL);
}

bool depot_teams_lacks_list(const struct depot *d)
{
    return team_names_list(root_of(d), d->needed_list) &&
           shelf_find_hash(d->shelf, DOCUMENT_REMOVAL, d->needed_list) == NULL;
}

static void note_needed_list(void *depot, struct document *doc)
{
    struct depot *d = depot;
    if (!document_type_info(doc->type)->is_of_secret || shelf_team_check(d->shelf, doc, NULL) != ERR_DOCUMENTS)
        return;

    const struct team_signature signature = team_signature_of(doc);
    memcpy(d->needed_list, shelf_team_find_removal(root_of(d), &signature)->list_hash, HASH_LEN);
}

static void load_needed_list(struct depot *d)
{
    char path[PATH_MAX];
    if (!depot_teams_lacks_list(d) || !path_of(d, d->needed_list, path))
        return;

    CLEANUP(buf_done) struct buf note = {0};
    enum shelf_outcome outcome;
    const struct document *list = NULL;
    if (file_read(path, NOTE_MAX, &note, NULL) == 0)
        (void)!shelf_restore(d->shelf, buf_view(&note), path, &outcome, &list, NULL);
}

/* ---- signers */

static bool is_of_team(const struct depot *d, const struct document *doc, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    const struct team_signature s = team_signature_of(doc);
    if (memcmp(s.team, owner, ED25519_PUBLIC_LEN) != 0)
        return false;
    return s.role == TEAM_FIRST_KEY || team_find_grant(root_of(d), owner, s.name, s.key, s.role) != NULL;
}

int depot_teams_check(struct depot *d, struct bytes note, const uint8_t *owner, struct err *err)
{
    struct signed_by by;
    const bool is_of_first_key = team_lines_find_signed_by(note, &by) == 0 && by.role == TEAM_FIRST_KEY;
    if (is_of_first_key && root_of(d)->root.team_line_count == 0)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *doc = NULL;
    TRY(document_parse_note(note, "a server's answer", &doc, err));
    if (!document_type_info(doc->type)->is_of_secret || (owner != NULL && !is_of_team(d, doc, owner)))
        return err_set(err, ERR_SIGNATURE, "envelope %s is not signed for its owner's team", doc->name);

    note_needed_list(d, doc);
    load_needed_list(d);
    return shelf_team_check(d->shelf, doc, err);
}

void depot_teams_review(struct depot *d)
{
    if (root_of(d)->root.team_line_count == 0)
        return;

    shelf_each(d->shelf, note_needed_list, d);
    shelf_each_record(d->shelf, d->expected.envelope, note_needed_list, d);
    load_needed_list(d);

    if (d->envelope.len > 0 && depot_teams_check(d, buf_view(&d->envelope), NULL, NULL) != 0) {
        d->envelope.len = 0;
        d->fetched = (struct secret_version){0};
    }
}
