/* probe_trace: finds the attribute for which a module refuses a template, by repeating the call without it.
 *
 * The keys of those calls lack a restriction, and are destroyed at once. Only probe may use this, because it works with
 * temporary keys. */
#ifndef ENFILADE_NODE_TOKEND_PROBE_TRACE_H
#define ENFILADE_NODE_TOKEND_PROBE_TRACE_H

#include "node/tokend/pkcs11.h"

extern const struct pkcs11_tracer probe_trace; /* for one module */

struct probe_trace_failure {
    enum probe_trace_call { PROBE_TRACE_NONE, PROBE_TRACE_GENERATE, PROBE_TRACE_DERIVE, PROBE_TRACE_UNWRAP } call;
    CK_MECHANISM_TYPE mechanism;
    bool has_attribute; /* the call works without `attribute` */
    CK_ATTRIBUTE_TYPE attribute;
};

/* Returns how the last call that made a key has failed, and forgets it. It is all zeros if that call has succeeded. */
struct probe_trace_failure probe_trace_take_failure(void);

#endif
