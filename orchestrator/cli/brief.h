/* brief: what a process that lives for one walk need not pay for. The library leaves these choices to its host. */
#ifndef ENFILADE_CLI_BRIEF_H
#define ENFILADE_CLI_BRIEF_H

void brief_setup(void); /* before OpenSSL is first used; later it saves less */

#endif
