/* device_evidence: `enfilade device evidence`, which writes this machine's evidence to files. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DEVICE_EVIDENCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DEVICE_EVIDENCE_H

int device_evidence(int argc, char **argv); /* a cli_verb */

#endif
