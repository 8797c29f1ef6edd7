/* vouch: `enfilade device describe`, which runs on a device, and `enfilade device vouch`, which a signer runs. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_VOUCH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_VOUCH_H

int vouch_describe(int argc, char **argv);
int vouch_sign(int argc, char **argv);

#endif
