/* lifetimes: how long documents are valid unless the user says otherwise. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LIFETIMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LIFETIMES_H

#include "common/base/duration.h"

#define INVENTORY_SPAN_MS (30 * DAY_MS)
#define STATUS_SPAN_MS (3 * DAY_MS) /* renewed twice a day, which leaves days to fix a failing renewal */

#endif
