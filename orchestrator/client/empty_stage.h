/* empty_stage: the two names that a policy's stage demands at once while it has no workload, so that nobody can pass.
 */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_EMPTY_STAGE_H
#define ENFILADE_ORCHESTRATOR_CLIENT_EMPTY_STAGE_H

#define EMPTY_STAGE_NAME "nobody"
#define EMPTY_STAGE_OTHER_NAME "nobody-else"

#endif
