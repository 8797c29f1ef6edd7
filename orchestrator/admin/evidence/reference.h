/* reference: `enfilade policy reference` writes a factor for evidence, or for an image. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_EVIDENCE_REFERENCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_EVIDENCE_REFERENCE_H

int policy_reference(int argc, char **argv);

#endif
