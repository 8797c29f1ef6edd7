/* clock: the wall clocks of a node and a signer jump in either direction, and are corrected.
 *
 * Real time advances in ticks. A host that runs sees its clock jump, and believes the new time once it has held for SETTLE
 * ticks. A host that restarts has seen nothing. The signer dates statuses, and the node dates log entries and deletes a
 * secret that was removed at the start, after WINDOW ticks. The floor of the node's time is the date of its last entry. The root
 * role may reset it, which gives the status the next number. Anybody may offer an earlier status again, the status key may
 * claim any number, and the log's author may write any CLOCK entry. Assumed: a clock is wrong for fewer than PROVEN ticks, which
 * stands for three days. Left out: versions of statuses, which have their own model, and several mirrors.
 *
 *   traceless  nothing is dated by a clock whose jump the host has seen and which has not settled
 *   revocable  a node accepts a revocation during any jump, unless its own status is ahead of the time that it believes
 *   kept       the secret is not deleted before its window has really passed
 *   consent    the floor falls at most once for each reset that the root role has signed
 *   ordered    a mirror's copy falls in time at most once for each such reset
 *   mirrored   a mirror accepts every entry of an honest node once it has the same status
 *   reached    must break: the node serves at the right time again, after its floor was ahead
 *
 * The MUT_ switches remove one defence each. */
#define SETTLE 1
#define PROVEN 3
#define WINDOW 5
#define END 6
#define RIGHT 10 /* the offset of a correct clock */
#define NODE 0
#define SIGNER 1

byte real, wrong_for, jumps;
byte offset[2] = RIGHT, believed[2] = RIGHT, held[2];
byte steady;                          /* ticks since the node started, or its last jump settled */
byte issued = RIGHT, resets, signed_resets; /* the node's status, and the resets that the root role has signed */
byte dated;
byte floor = RIGHT, logged, falls;    /* the node's log */
byte copied, copy_falls;              /* the mirror's copy of a dishonest node's log */
bool traced, lost, refused, unrevoked, was_ahead, recovered;

#define wall(host) (real + offset[host])
#define is_settled(host) (offset[host] == believed[host])
#define is_wrong (offset[NODE] != RIGHT || offset[SIGNER] != RIGHT)
#define is_trusted (is_settled(NODE) && wall(NODE) >= floor && wall(NODE) >= issued)

inline set(host, to) { offset[host] = to; held[host] = 0 }

inline watch(host)
{
    if
    :: !is_settled(host) && held[host] + 1 >= SETTLE ->
        believed[host] = offset[host];
#ifndef MUT_UPTIME
        steady = (host == NODE -> 0 : steady)
#endif
    :: !is_settled(host) && held[host] + 1 < SETTLE -> held[host]++
    :: else
    fi
}

inline append(time, is_reset)
{
    refused = refused || (time < floor && !is_reset);
    falls = falls + (time < floor);
    floor = time;
    was_ahead = was_ahead || floor > real + RIGHT
}

active proctype world()
{
end:
    do
    :: d_step { real < END && wrong_for + is_wrong < PROVEN ->
        real++; steady++; wrong_for = wrong_for + is_wrong; watch(NODE); watch(SIGNER) }
    :: d_step { jumps < 3 -> jumps++; set(NODE, RIGHT + 8) }
    :: d_step { jumps < 3 -> jumps++; set(NODE, RIGHT - 8) }
    :: d_step { jumps < 3 -> jumps++; set(SIGNER, RIGHT + 8) }
    :: d_step { offset[NODE] != RIGHT -> set(NODE, RIGHT) }
    :: d_step { offset[SIGNER] != RIGHT -> set(SIGNER, RIGHT) }
    :: d_step { believed[NODE] = offset[NODE]; steady = 0 } /* restarts */
    :: d_step { believed[SIGNER] = offset[SIGNER] }

    /* The signer renews the status, and the node accepts one that is not from the future. */
    :: d_step {
#ifndef MUT_SIGNS
        is_settled(SIGNER) &&
#endif
#ifdef MUT_ACCEPTS
        wall(SIGNER) <= wall(NODE) &&
#else
        wall(SIGNER) <= real + believed[NODE] &&
#endif
        wall(SIGNER) > issued ->
        traced = traced || !is_settled(SIGNER) || wall(SIGNER) > real + believed[NODE];
        issued = wall(SIGNER) }

    /* A command on the signer's host revokes. It has seen no jump, so it compares its clock with the time that the node believes. If
     * they differ, the new status keeps the date of the one in force. */
    :: d_step {
#ifdef MUT_REVOKES_BY_CLOCK
        dated = wall(SIGNER);
#else
        dated = (offset[SIGNER] == believed[NODE] -> wall(SIGNER) : issued);
#endif
        if
        :: dated <= real + believed[NODE] ->
            traced = traced || (dated != issued && dated != real + believed[NODE]);
            issued = dated
        :: else -> unrevoked = unrevoked || issued <= real + believed[NODE]
        fi;
        dated = 0 }

    :: d_step {
#ifdef MUT_STAMPS
        wall(NODE) >= floor ->
#else
        is_trusted ->
#endif
        traced = traced || !is_settled(NODE);
        recovered = recovered || (was_ahead && !is_wrong && falls > 0);
        append(wall(NODE), false) }

    :: d_step {
#ifndef MUT_DELETES
        steady >= PROVEN &&
#endif
        is_trusted && wall(NODE) >= RIGHT + WINDOW -> lost = lost || real < WINDOW }

    :: d_step { signed_resets < 2 && !is_wrong -> signed_resets++; resets = signed_resets; issued = wall(SIGNER) }
#ifdef MUT_UNSIGNED
    :: d_step { resets < 2 -> resets++; issued = wall(SIGNER) }
#endif
    :: d_step {
#ifdef MUT_REPLAY
        resets > 0 && falls < 3 &&
#else
        resets > logged &&
#endif
        is_settled(NODE) && wall(NODE) >= issued ->
        logged = (logged < resets -> logged + 1 : logged);
#ifdef MUT_NO_ENTRY
        append(wall(NODE), false)
#else
        append(wall(NODE), true)
#endif
    }

    /* A dishonest author sends a CLOCK entry with the last number again, or with the next one. */
#ifdef MUT_MIRROR_REPEATS
    :: d_step { copied > 0 && copy_falls < 3 -> copy_falls++ }
#endif
    :: d_step {
#ifdef MUT_MIRROR_TRUSTS
        copied < 2 ->
#else
        copied < resets ->
#endif
        copied++; copy_falls++ }
    od
}

ltl traceless { [] !traced }
ltl revocable { [] !unrevoked }
ltl kept { [] !lost }
ltl consent { [] (falls <= signed_resets) }
ltl ordered { [] (copy_falls <= signed_resets) }
ltl mirrored { [] !refused }
ltl rest { [] (!traced && !unrevoked && !lost && !refused && falls <= signed_resets && copy_falls <= signed_resets) }
ltl reached { [] !recovered }
