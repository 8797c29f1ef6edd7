/* team_lines: reads and writes the lines about teams in a root, an envelope and a record. team.h says what they mean.
 *
 * They are signed comments. "/" stands for the empty prefix.
 *
 *   # team: TEAM PREFIX holder|writer VKEY [base64(granter ‖ signature)]      in a root
 *   # team: TEAM PREFIX removed VKEY HASH                                     in a root
 *   # signed-by: holder|writer|new-owner VKEY                                 in an envelope or a record
 *
 * A holder signs a grant together with the root that first lists it. That grant is therefore in the root's note, and
 * moves into the text of the next root:
 *
 *   — enfilade:grant base64(u32be line's index ‖ granter ‖ signature, for one or more grants)
 *
 * Grants in the SSHSIG form are in lines with the names enfilade:grant-card and enfilade:grant-fido2. */
#ifndef ENFILADE_DOCUMENTS_TEAM_LINES_H
#define ENFILADE_DOCUMENTS_TEAM_LINES_H

#include "common/documents/types.h"

/* Reads the lines of a root's text, and the grants in its note. It verifies no signature. */
MUST_CHECK int team_lines_read(struct reader *r, struct document *root);
void team_lines_write(const struct root *root, struct buf *out);
/* Appends to a root's note the grants of these lines that have is_grant_in_note. */
void team_lines_write_grants(const struct team_line *lines, size_t count, struct buf *note);

MUST_CHECK int team_lines_read_signed_by(struct reader *r, struct signed_by *ret);
void team_lines_write_signed_by(const struct signed_by *by, struct buf *out); /* nothing for the first key */
/* Finds the signer in an envelope's or record's text or note, which is much faster than parsing it. ERR_FORMAT. */
MUST_CHECK int team_lines_find_signed_by(struct bytes text, struct signed_by *ret);

#endif
