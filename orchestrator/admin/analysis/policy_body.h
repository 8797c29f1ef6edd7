/* policy_body: separates a policy's rules from the keys that change with every version. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_BODY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_BODY_H

#include "common/documents/draft.h"
#include <jansson.h>

/* Appends the text without the keys version, issued, expires and zones. */
void policy_body_write(struct bytes text, struct buf *out);
bool policy_body_is_same(struct bytes a, struct bytes b); /* byte for byte; false without memory */
/* Does the same after draft_convert, so that comments and layout make no difference. ret->places still gives the source
 * of each line. Call draft_done(ret) after a failure too. Errors: those of draft_convert. */
MUST_CHECK int policy_body_convert(struct bytes text, struct draft *ret, struct err *err);
/* The same for a text that is converted already. */
MUST_CHECK int policy_body_of_draft(const struct draft *whole, struct draft *ret, struct err *err);

/* Converts the signed form of a valid policy. Every scalar becomes a string. Returns NULL if memory runs out. */
json_t *policy_body_tree(struct bytes text);
void policy_body_dump(const json_t *value, size_t flags, struct buf *out); /* appends JSON, with jansson's flags */
json_t *policy_body_key(const struct note_key *key);               /* as a policy lists it; NULL without memory */
bool policy_body_list_has(const json_t *list, const json_t *item); /* false if `list` is not an array */

/* Does `value` match under `key`, or a part of it at any depth? Items have the key "", and only scalars a text. */
typedef bool (*policy_body_match)(const void *arg, const char *key, const char *text);
bool policy_body_has(const char *key, const json_t *value, policy_body_match matches, const void *arg);
bool policy_body_mentions(const json_t *value, const char *key); /* Is it a key at any depth? */

bool policy_body_list_includes(const json_t *list, const json_t *part); /* each item of `part` */

void policy_body_list_add_once(json_t *list, json_t *item); /* takes a reference of its own */

#endif
