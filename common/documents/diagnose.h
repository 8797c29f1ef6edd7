/* diagnose: explains why a text does not begin with "enfilade: TYPE/v1". It is private to this directory. */
#ifndef ENFILADE_COMMON_DOCUMENTS_DIAGNOSE_H
#define ENFILADE_COMMON_DOCUMENTS_DIAGNOSE_H

#include "common/base/normalize.h"

#define DIAGNOSE_CHANGES_MAX 200 /* bytes, with the NUL */
/* The changes that show that an editor has saved the file again. Trailing blanks do not, because they may be the
 * author's. */
#define DIAGNOSE_EDITOR_CHANGES (NORMALIZE_BOM | NORMALIZE_CR)

/* Puts the explanation into err. Returns ERR_INTEGRITY for a signed note that an editor changed, and ERR_CONFIG for
 * anything else. */
int diagnose_text(struct bytes text, struct err *err);

/* Returns whether this is a document's first line if letter case, blanks, quotes and comments are ignored. */
bool diagnose_resembles_first_line(struct bytes line);
bool diagnose_has_signatures(struct bytes plain);
/* Describes a mask of NORMALIZE_* changes, such as "Windows line ends, blanks at line ends". */
void diagnose_describe_changes(unsigned changes, char ret[DIAGNOSE_CHANGES_MAX]);
/* Reports that a note was changed in these ways after it was signed. Returns ERR_INTEGRITY. */
MUST_CHECK int diagnose_changed_note(unsigned changes, struct err *err);

#endif
