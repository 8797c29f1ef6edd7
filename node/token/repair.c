/* repair: fills in a request for one action of a repair. */
#include "node/token/repair.h"

struct message token_repair_for(enum token_action action, const struct share_fields *f)
{
    const struct msg_token_repair request = {
        .step = action,
        .owner = BYTES_OF(f->owner),
        .policy_name = f->policy_name,
        .envelope_id = BYTES_OF(f->envelope_id),
        .generation = f->generation,
        .stage = f->stage,
        .pin = f->pin,
        .is_bound = f->is_bound,
        .operation = f->operation,
        .template_name = f->template,
        .successor = {.slot = f->slot},
    };
    return (struct message){.type = MESSAGE_TOKEN_REPAIR, .token_repair = request};
}
