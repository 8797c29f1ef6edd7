/* build: the subcommands of `enfilade build`. Private to this directory. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_BUILDS_BUILD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_BUILDS_BUILD_H

int build_sign(int argc, char **argv);
int build_list(int argc, char **argv);

#endif
