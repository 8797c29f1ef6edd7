/* team_notes: the team of shop/ that the harnesses and their seeds share.
 *
 * KEY_OTHER is a holder and KEY_ROSTER is a writer. KEY_INVENTORY was a holder, and its removal keeps one envelope. */
#ifndef ENFILADE_TESTS_FUZZ_TEAM_NOTES_H
#define ENFILADE_TESTS_FUZZ_TEAM_NOTES_H

#include "tests/lib/team_network.h"

enum { NOTE_ROOT, NOTE_LIST, NOTE_KEPT, NOTE_OF_HOLDER, NOTE_RECORD, NOTE_OF_WRITER, NOTE_LATE, NOTE_COUNT };

/* The caller frees the notes. */
static inline void team_notes_make(const struct network *n, uint64_t root_version, char *ret[NOTE_COUNT])
{
    ret[NOTE_KEPT] = team_network_envelope(n, "shop/db", 1, TEAM_HOLDER, KEY_INVENTORY);
    ret[NOTE_OF_HOLDER] = team_network_envelope(n, "shop/db", 2, TEAM_HOLDER, KEY_OTHER);
    ret[NOTE_RECORD] = team_network_record(n, "shop/db", 3, TEAM_HOLDER, KEY_OTHER);
    ret[NOTE_OF_WRITER] = team_network_envelope(n, "shop/db", 4, TEAM_WRITER, KEY_ROSTER);
    ret[NOTE_LATE] = team_network_envelope(n, "shop/db", 5, TEAM_HOLDER, KEY_INVENTORY);
    ret[NOTE_LIST] = team_network_list(n, ret[NOTE_KEPT]);

    struct team_line lines[] = {team_network_grant(n, "shop/", TEAM_HOLDER, KEY_OTHER, KEY_OWNER),
                                team_network_grant(n, "shop/", TEAM_WRITER, KEY_ROSTER, KEY_OTHER),
                                team_network_grant(n, "shop/", TEAM_HOLDER, KEY_INVENTORY, KEY_OWNER),
                                team_network_removal(n, "shop/", KEY_INVENTORY, ret[NOTE_LIST])};
    lines[1].is_grant_in_note = true;
    ret[NOTE_ROOT] = team_network_root(n, root_version, lines, 4);
}

#endif
