/* network_edit: a network file in memory, as a JSON tree that `add` and `remove` edit.
 *
 * Each prefix has `holders` in place of `holder`, and an exported workload has no `for`. Call
 * network_edit_setup first, so that jansson ends the program if memory runs out, as base/alloc.h does. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_NETWORK_EDIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_NETWORK_EDIT_H

#include "common/documents/shelf.h"
#include <jansson.h>

void network_edit_setup(void);
/* The caller owns both results. The empty network's roles have the thresholds of `administrators`. */
json_t *network_edit_empty(const char *network);
MUST_CHECK int network_edit_export(const struct shelf *s, json_t **ret, struct err *err);
/* Initialises ret_text. ERR_USAGE: a role has too few holders to sign. */
MUST_CHECK int network_edit_write(json_t *file, struct buf *ret_text, struct err *err);

/* A row is an item of "holders", "nodes" or "workloads" with this name, or of "owners" with this prefix. The results
 * are borrowed. */
json_t *network_edit_find(json_t *file, const char *list, const char *name); /* or NULL */
json_t *network_edit_row(json_t *file, const char *list, const char *name);  /* adds it if necessary */
void network_edit_delete(json_t *file, const char *list, const char *name);

/* These work on lists of names. A missing list is added. */
json_t *network_edit_list(json_t *object, const char *key);
json_t *network_edit_role(json_t *file, enum role role);
bool network_edit_has(const json_t *names, const char *name);
void network_edit_include(json_t *names, const char *name);
bool network_edit_exclude(json_t *names, const char *name); /* false if it was not there */

/* Gives all of a holder's places to another holder, or to nobody if that is NULL. Returns false if there are none. */
bool network_edit_replace_holder(json_t *file, const char *name, const char *successor);
/* Returns whether the documents show that a holder, node or workload of this name has left. */
bool network_edit_has_left(const struct shelf *s, const char *name);

#endif
