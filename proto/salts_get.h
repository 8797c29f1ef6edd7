/* salts_get: names the values and limits of the requests for what nodes store beside their entries. */
#ifndef ENFILADE_PROTO_SALTS_GET_H
#define ENFILADE_PROTO_SALTS_GET_H

/* SaltsGet.with_details */
#define SALTS_ONLY_DOCUMENTS 2u

/* SaltsGet.with_inputs */
#define SALTS_WITH_ENDINGS 2u /* and the inputs */

/* SegmentGet.former */
#define FORMER_CONFIRMED 1u
#define FORMER_NEWEST 2u

#define NAMES_WINDOW 256u              /* the bits of SegmentGet.names; the first entry is the lowest bit of byte 0 */
#define NAMES_BYTES_MAX (256u * 1024u) /* of the rows in one Names */
#define NAMES_COPIES 3u                /* so many nodes are enough to keep a log's names */
#define HOLDERS_MAX_LEN 200u           /* of Salt.holders */
#define LOG_COPIES_MAX 4096u           /* in Health.copies */

#endif
