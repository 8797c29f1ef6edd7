/* remote_login: opens a remote that can log in with a person's key. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_LOGIN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_LOGIN_H

#include "orchestrator/client/remote/remote.h"

/* remote_open for every kind of key that user_key_open takes, with the errors of both. */
MUST_CHECK int remote_login_open(const struct remote_source *source, struct remote **ret, struct err *err);

#endif
