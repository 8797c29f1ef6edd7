/* probe_trace: finds the attribute for which a module refuses a template, by repeating the call without it.
 *
 * The keys of those calls lack a restriction, and are destroyed at once. Only probe may use this, because it works with
 * temporary keys. */
#ifndef ENFILADE_NODE_TOKEND_PROBE_TRACE_H
#define ENFILADE_NODE_TOKEND_PROBE_TRACE_H

#include "node/tokend/pkcs11.h"

#define PROBE_TRACE_MARK ", because of the attribute " /* in an error's text, followed by a name such as CKA_SIGN */

extern const struct pkcs11_tracer probe_trace; /* for one module */

#endif
