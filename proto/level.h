/* level: numbers the versions of the protocol. A connection with release 0.N has at most the level N.
 *
 * A connection uses the highest level that both ends know, and carries no field of a higher one. proto/README.md says
 * how to add a field. */
#ifndef ENFILADE_PROTO_LEVEL_H
#define ENFILADE_PROTO_LEVEL_H

#define LEVEL_NEWEST_CONNECTION 11u
#define LEVEL_OLDEST_PEER 11u    /* of a node, a signer or a person's command */
#define LEVEL_OLDEST_WORKLOAD 9u /* an older one could take an older value for the current one */

#endif
