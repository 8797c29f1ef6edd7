/* device_evidence: the verb that writes this machine's evidence into folders. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_DEVICE_EVIDENCE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_DEVICE_EVIDENCE_H

int device_evidence(int argc, char **argv); /* a cli_verb */

#endif
