/* verbs: the subverbs of `enfilade policy` in this directory. Each is in the file of its name. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_VERBS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_VERBS_H

int policy_new(int argc, char **argv);
int policy_lint(int argc, char **argv);
int policy_test(int argc, char **argv);
int policy_diff(int argc, char **argv);
int policy_object(int argc, char **argv);

#endif
