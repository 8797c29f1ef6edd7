/* verbs: declares the subcommands of `enfilade secret`. Each is a cli_verb. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_VERBS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_VERBS_H

int put_command(int argc, char **argv);
int listing_secrets_command(int argc, char **argv);
int listing_history_command(int argc, char **argv);
int withdraw_all_command(int argc, char **argv);
int withdraw_older_command(int argc, char **argv);
int restore_command(int argc, char **argv);
int restore_rollback_command(int argc, char **argv);
int withdraw_destroy_command(int argc, char **argv);

#endif
