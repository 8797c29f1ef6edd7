/* diagnose: for a text that is no document: what stands there instead of "enfilade: TYPE/v1".
 *
 * Private to this folder. */
#ifndef ENFILADE_COMMON_DOCUMENTS_DIAGNOSE_H
#define ENFILADE_COMMON_DOCUMENTS_DIAGNOSE_H

#include "common/base/normalize.h"

#define DIAGNOSE_CHANGES_MAX 200 /* bytes of words */
/* What an editor changes that saves a file in its own way; blanks at line ends may be the author's. */
#define DIAGNOSE_EDITOR_CHANGES (NORMALIZE_BOM | NORMALIZE_UTF16 | NORMALIZE_CR)

/* Says it in err. ERR_INTEGRITY: a note that an editor changed; ERR_CONFIG: anything else. */
int diagnose_text(struct bytes text, struct err *err);

/* Is this the first line but for letter case, blanks, quotes or a comment? */
bool diagnose_resembles_first_line(struct bytes line);
bool diagnose_has_signatures(struct bytes plain); /* has signature lines */
void diagnose_describe_changes(unsigned changes,
                               char ret[DIAGNOSE_CHANGES_MAX]);          /* "Windows line ends, blanks at line ends" */
MUST_CHECK int diagnose_changed_note(unsigned changes, struct err *err); /* ERR_INTEGRITY */

#endif
