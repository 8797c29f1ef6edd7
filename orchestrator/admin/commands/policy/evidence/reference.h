/* reference: `enfilade policy reference`, which prints a policy factor that matches some evidence or an image. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_REFERENCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_REFERENCE_H

int policy_reference(int argc, char **argv);

#endif
