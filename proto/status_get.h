/* status_get: names the values of StatusGet.without_secrets. */
#ifndef ENFILADE_PROTO_STATUS_GET_H
#define ENFILADE_PROTO_STATUS_GET_H

#define STATUS_WITHOUT_SECRETS 1u
#define STATUS_WITHOUT_POLICIES 2u /* and without secrets */

#endif
