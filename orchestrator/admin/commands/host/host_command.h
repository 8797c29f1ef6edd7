/* host_command: what the commands that run on a node's host have in common. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_HOST_COMMAND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_HOST_COMMAND_H

#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/host/host.h"
#include "orchestrator/cli/command.h"

#define HOST_JOINED "joined" /* in `etc`: the hash of the roster that was in force when `node join` first ran */

#define HOST_BACK_UP_KEYS "back up the keys with `enfilade node backup` (manual: Back up)"

/* Rows for their tables of options. */
#define HOST_ROWS                                                                                                      \
    OPTION_TEXT(struct node_command, dir, "dir", "DIR",                                                                \
                "Use a plain directory in place of /etc/enfilade, its users and its systemd units."),                  \
        OPTION_JSON(struct node_command, json)
#define HOST_DOCUMENTS_ROW                                                                                             \
    OPTION_TEXT(struct node_command, documents, "documents", "DIR",                                                    \
                "A copy of the network's documents. Those that verify are imported.")
#define HOST_WAIT_ROW                                                                                                  \
    OPTION_TEXT(struct node_command, wait, "wait", "SPAN",                                                             \
                "Wait up to SPAN, such as 1h, for a roster that admits the node.")
#define HOST_ADMISSION_ROWS                                                                                            \
    HOST_DOCUMENTS_ROW, HOST_WAIT_ROW,                                                                                 \
        OPTION_FLAG(struct node_command, allow_outage, GUARD_OPTION,                                                   \
                    "Import a new root or roster even if it closes secrets or breaks a quorum.")
#define HOST_GIVE_UP_ROW                                                                                               \
    OPTION_TEXT(struct node_command, wait, "wait", "SPAN", "Give up after SPAN, such as 1h, with exit code 4.")
#define HOST_IDENTITY_ROW                                                                                              \
    OPTION_TEXT(                                                                                                       \
        struct node_command, identity, "identity", "FILE|-",                                                           \
        "The private key of age that decrypts a backup of keys. The backup's keys are unpacked only in memory.")
#define HOST_ADDRESS_ROWS                                                                                              \
    OPTION_TEXT(struct node_command, address, "address", "ADDRESS",                                                    \
                "The HOST or HOST:PORT at which others reach the node. The default port is 7600."),                    \
        OPTION_TEXT(struct node_command, listen, "listen", "ADDRESS",                                                  \
                    "A numeric address to listen on. It is needed if --address is a host name or behind NAT.")
#define HOST_GOSSIP_ROW                                                                                                \
    OPTION_TEXT(struct node_command, gossip, "gossip", "ADDRESS",                                                      \
                "The address at which other nodes copy its log. The default is port 7700 of --address.")
#define HOST_LABEL_ROWS                                                                                                \
    OPTION_TEXT(struct node_command, region, "region", "NAME", "The node's region, which policies can require."),      \
        OPTION_TEXT(struct node_command, operator_, "operator", "NAME",                                                \
                    "Who has root on this host. Policies and the choice of mirrors keep operators apart, so use one "  \
                    "name for all hosts of one person or team.")

/* Members of their `struct command`. */
#define HOST_NOTES                                                                                                     \
    "Run this as root on the node's host. It prints the next step, and is safe to run again after an interruption."
#define HOST_COMMAND(table) COMMAND_OPTIONS(struct node_command, table), .locks_memory = true, .notes = HOST_NOTES
#define HOST_DEFAULTS(...) .defaults = (&(const struct node_command){__VA_ARGS__})

/* Opens the host that a `struct node_command` names, calls its `on_host`, and closes it. Its `word` is the first
 * operand, unless it has one already. A command that checks nothing before has this as its `run`. */
MUST_CHECK int host_command_run(void *arguments, struct operands operands, struct err *err);
/* Has the command so far changed the host's configuration, keys or pending entry, or started its node? */
enum node_change host_command_change(const struct host *h);
/* Does the running node say that it has caught up? Its store records this only a few seconds later. */
bool host_command_has_caught_up(const struct host *h);

#endif
