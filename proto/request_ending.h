/* request_ending: names the ways in which a request for approval ends at one member, and the limits of their lists. */
#ifndef ENFILADE_PROTO_REQUEST_ENDING_H
#define ENFILADE_PROTO_REQUEST_ENDING_H

/* Request.ending and RequestEnding.ending. A member knows only of its own grant. So the members that an approved walk
 * did not need report it as cancelled or expired, and one report of a grant outweighs all others. */
enum request_ending {
    REQUEST_PENDING = 0,
    REQUEST_GRANTED = 1,
    REQUEST_REFUSED = 2,
    REQUEST_EXPIRED = 3,
    REQUEST_CANCELLED = 4, /* its workload has disconnected, and has not returned */
    REQUEST_OBSOLETE = 5,  /* the member's documents rule out a grant */
    REQUEST_FAILED = 6,    /* it had its approvals, and the member then denied the visit; a retry may succeed */
};

#define BOARD_ENDED_MAX 128u           /* of Board.ended */
#define REQUEST_ENDING_ANSWERS_MAX 17u /* of RequestEnding.approvers: every approval and one refusal */

#endif
