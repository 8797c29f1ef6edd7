/* plan_hardware: marks people's hardware keys in the next root, which accepts the SSHSIG form if one needs that. */
#include "common/documents/approval_check.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include <stdlib.h>
#include <string.h>

/* ---- the marks */

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, ED25519_PUBLIC_LEN);
}

/* A key keeps its mark if the file has none, because that may be older than the mark. */
int plan_hardware_keys(struct planning *p, struct root *next, bool *differs, struct err *err)
{
    const struct root *before = &plan_current(p, DOCUMENT_ROOT)->root;
    next->forms = before->forms;
    next->hardware_keys = alloc_in(&p->memory, p->file->holders_count + 1u, sizeof(*next->hardware_keys));

    for (size_t i = 0; i < p->file->holders_count; i++) {
        const struct file_holder *h = &p->file->holders[i];
        const enum hardware_kind old = root_hardware_kind(before, h->parsed.public);
        struct hardware_key mark = {.kind = h->parsed_hardware != HARDWARE_NONE ? h->parsed_hardware : old};
        if (mark.kind == HARDWARE_NONE || plan_root_find(next, h->parsed.public) == NULL)
            continue;

        memcpy(mark.public, h->parsed.public, sizeof(mark.public));
        next->hardware_keys[next->hardware_key_count++] = mark;
        *differs |= mark.kind != old;
    }

    qsort(next->hardware_keys, next->hardware_key_count, sizeof(*next->hardware_keys), compare_keys);
    return change_hardware_check_signers(next, CHANGE_SIGNER_ADVICE, err);
}

/* ---- the forms of signatures */

static bool signs_documents(const struct root *root, const uint8_t *key)
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (role_keys_include(&root->role[role], key))
            return true;
    return team_has_member(root, NULL, key, TEAM_HOLDER) || team_has_member(root, NULL, key, TEAM_WRITER);
}

static bool approves(const struct planning *p, const uint8_t *key)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (approval_find_approver(p->policies[i].document, key) != NULL)
            return true;

    const struct status *status = &p->status->status;
    for (size_t i = 0; p->policies == NULL && i < status->document_count; i++)
        if (approval_find_approver(change_draft_policy(p->live->shelf, &status->documents[i]), key) != NULL)
            return true;
    return false;
}

/* Every card signs a login in the plain form, and one of 1,024 bytes an approval too. */
static bool needs_sshsig(const struct planning *p, const struct root *root, const struct hardware_key *mark)
{
    if (mark->kind == HARDWARE_FIDO2 || signs_documents(root, mark->public))
        return true;
    return mark->kind == HARDWARE_CARD_256 && approves(p, mark->public);
}

/* Only the root has marks, so a key that needs one must have a place there. Nothing may keep a person from being
 * removed, so that does not hold for a key that loses its place. */
static int check_approvers(const struct planning *p, const struct root *root, struct err *err)
{
    for (size_t i = 0; i < p->file->holders_count; i++) {
        const struct file_holder *h = &p->file->holders[i];
        const bool needs_mark = h->parsed_hardware == HARDWARE_FIDO2 || h->parsed_hardware == HARDWARE_CARD_256;
        const bool has_no_place = plan_root_find(root, h->parsed.public) == NULL &&
                                  plan_root_find(&plan_current(p, DOCUMENT_ROOT)->root, h->parsed.public) == NULL;
        if (needs_mark && has_no_place && approves(p, h->parsed.public))
            return err_set(err, ERR_CONFIG,
                           "the key of %s is %s, which can approve only if it has a role; also add %s to the auditors",
                           h->name, change_hardware_words(h->parsed_hardware), h->name);
    }
    return 0;
}

int plan_hardware_forms(struct planning *p, struct err *err)
{
    struct root next = plan_final_root(p)->root;
    TRY(check_approvers(p, &next, err));

    bool is_needed = false;
    for (size_t i = 0; i < next.hardware_key_count; i++)
        is_needed |= needs_sshsig(p, &next, &next.hardware_keys[i]);
    if (!is_needed || next.forms == SIGNATURE_ANY_FORM)
        return 0;

    next.forms = SIGNATURE_ANY_FORM;
    p->unraised_root = p->root;
    p->root = NULL;
    return plan_next_version(p, plan_current(p, DOCUMENT_ROOT), (struct document){.root = next}, &p->root, err);
}
