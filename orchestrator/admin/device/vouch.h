/* vouch: `enfilade device describe` on a device, and `enfilade device vouch` at a signer's. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_VOUCH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_VOUCH_H

int vouch_describe(int argc, char **argv);
int vouch_sign(int argc, char **argv);

#endif
