/* verbs: the subverbs of `enfilade agent`. Each is in its own file and returns an exit code. */
#ifndef ENFILADE_CLI_AGENT_VERBS_H
#define ENFILADE_CLI_AGENT_VERBS_H

int agent_serve(int argc, char **argv);
int agent_get(int argc, char **argv);
int agent_files(int argc, char **argv);

#endif
