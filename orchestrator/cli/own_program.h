/* own_program: finds another of Enfilade's programs. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_OWN_PROGRAM_H
#define ENFILADE_ORCHESTRATOR_CLI_OWN_PROGRAM_H

#define CLI_PROGRAM_MAX 4200

/* Finds one of Enfilade's programs next to this one or in ../sbin. Otherwise returns the bare name, for PATH. */
const char *cli_program(const char *name, char path[CLI_PROGRAM_MAX]);

#endif
