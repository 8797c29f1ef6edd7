/* votes: two administrators undo what a hostile holder of the status key does, and no acknowledged write is missed.
 *
 * There are five nodes, and she operates the first two, which refuse any request that she likes. While the root lists her
 * key, she revokes any nodes, uses up the status's numbers, and deletes the pending change.
 * An owner writes once, by the revocations of that moment. The administrators read from a majority,
 * publish the root that replaces her key, reserve a number, and lift her revocations.
 * Left out: changes of the roster, lies, lost disks, and halts and withdrawals, which are lifted like revocations.
 *
 *   undone    the administrators are never blocked
 *   meets     they read from a node that was not revoked when it stored the owner's write, if that was acknowledged
 *   reached   must break: they finish after she has revoked every node
 *
 * The MUT_ switches remove one defence each. */
#define ALL 31
#define HERS 3
#define MAJORITY 3
#define COUNT(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3 & 1) + ((set) >> 4 & 1))
#define UNREVOKED (ALL & ~revoked)

#ifdef MUT_STATUS_DECIDES
#define CHANGE_VOTERS UNREVOKED
#define CHANGE_NEED (COUNT(UNREVOKED) / 2 + 1)
#else
#define CHANGE_VOTERS ALL
#define CHANGE_NEED MAJORITY
#endif

#ifdef MUT_REVOKED_STORE
#define WRITE_VOTERS ALL
#else
#define WRITE_VOTERS UNREVOKED
#endif

#ifdef MUT_SMALL_MAJORITY
#define WRITE_NEED (COUNT(UNREVOKED) / 2 + 1)
#else
#define WRITE_NEED MAJORITY
#endif

byte revoked, stored;
bool has_key = true, is_used_up, is_deleted, is_acknowledged;
bool blocked, missed, finished;

/* Any of the voters answer. Her nodes may refuse, and the others answer in the end. */
inline ask(voters, need)
{
    select(answered : 0 .. ALL);
    answered = answered & voters;
    if
    :: COUNT(answered) < need -> answered = answered | voters & ~HERS
    :: else
    fi
}

active proctype thief()
{
end:
    do
    :: d_step { has_key -> revoked = revoked | 1 }
    :: d_step { has_key -> revoked = revoked | 2 }
    :: d_step { has_key -> revoked = revoked | 4 }
    :: d_step { has_key -> revoked = revoked | 8 }
    :: d_step { has_key -> revoked = revoked | 16 }
    :: d_step { has_key -> is_used_up = true }
    :: d_step { has_key -> is_deleted = true }
    od
}

active proctype owner()
{
    byte answered;
    atomic {
        ask(WRITE_VOTERS, WRITE_NEED);
        is_acknowledged = COUNT(answered) >= WRITE_NEED;
        stored = (is_acknowledged -> answered & UNREVOKED : 0);
        answered = 0
    }
}

inline round()
{
    ask(CHANGE_VOTERS, CHANGE_NEED);
    blocked = blocked || COUNT(answered) < CHANGE_NEED
}

active proctype administrators()
{
    byte answered;
    atomic { round(); missed = !blocked && is_acknowledged && !(answered & stored); answered = 0 }

    /* An ordinary change is a pending item, and is published with a status whose number was reserved before. */
#ifdef MUT_ROOT_WITH_STATUS
    blocked = blocked || is_deleted || is_used_up;
#endif
    atomic { round(); has_key = blocked; is_used_up = is_used_up && blocked; answered = 0 }

    atomic { round(); blocked = blocked || is_used_up; answered = 0 }
    atomic { round(); finished = !blocked && revoked == ALL; revoked = (blocked -> revoked : 0); answered = 0 }
}

ltl undone { [] !blocked }
ltl meets { [] !missed }
ltl rest { [] !(blocked || missed) }
ltl reached { [] !finished }
