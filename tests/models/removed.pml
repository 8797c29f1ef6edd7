/* removed: a policy stays closed when its halt moves from the text of the status into a part.
 *
 * A thief of the status key offers any status to a node, which has all parts. The root role may lift the halt.
 * Left out: versions, and workloads, whose checks protect no secret.
 *
 *   closed    after a halt, the node releases nothing under the policy until the root role lifts it
 *   reached   must break: the text of the status no longer mentions the policy
 *
 * The MUT_ switches remove one defence each. */
#define NAMED 1
#define HALT 2
#define ROW 4

#ifdef MUT_ROW_IGNORED
#define OPENS ((status & (NAMED | HALT)) == NAMED)
#else
#define OPENS (status == NAMED)
#endif

#ifdef MUT_ROW_DROPPED
#define KEEPS_ROW true
#else
#define KEEPS_ROW (!(status & ROW) || (offered & ROW))
#endif

byte status = NAMED, offered;
bool was_halted;

init {
    do
    :: offered = (offered + 1) % 8
    :: atomic {
           offered != 0 && KEEPS_ROW && (!(status & HALT) || (offered & (HALT | ROW))) ->
           status = offered;
           was_halted = was_halted || status != NAMED
       }
    :: atomic { was_halted = false; status = NAMED }
    od
}

ltl closed { [] (was_halted -> !OPENS) }
ltl reached { [] (status != ROW) }
