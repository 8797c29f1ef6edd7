/* verbs: what `enfilade agent` can do, one file each. Each returns an exit code. */
#ifndef ENFILADE_CLI_AGENT_VERBS_H
#define ENFILADE_CLI_AGENT_VERBS_H

int agent_serve(int argc, char **argv);
int agent_get(int argc, char **argv);
int agent_files(int argc, char **argv);

#endif
