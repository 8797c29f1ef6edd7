/* counts_state: the words and numbers by which tokend and the node report tokend's record (node/tokend/counts.h). */
#ifndef ENFILADE_PROTO_COUNTS_STATE_H
#define ENFILADE_PROTO_COUNTS_STATE_H

#define COUNTS_FILE "counts" /* in the directory of `identity` in tokend.yaml */

#define COUNTS_TEXT_OK "ok"
#define COUNTS_TEXT_FULL "full"

/* The counter `counts_fault` of a Status. */
enum counts_state {
    COUNTS_OK,   /* or not known yet */
    COUNTS_NONE, /* tokend cannot keep the record */
    COUNTS_FULL, /* it has recently counted secrets without their ids */
};

#endif
