/* grant: one step's grant at one node, from Begin to the answer, with twins, retries, crashes, a token that goes away and revocation.
 *
 * Everything is about one key (sid, stage, slot). DOORS visits may be under way at a time, each door starts a new visit
 * whenever it likes and for ever: that is any number of twins and retries by anybody who passes the appraisal. The node
 * may crash between any two steps, any number of times. What the model leaves out, and why, is below.
 *
 *   node/release/visit.c    judge, twin, look, token, write, sign, hand-over     proctype door
 *   node/release/grant.c    grant_create, grant_reissue, grant_sweep             the d_steps on d_…
 *   node/ledger     group commit, signature, recovery                    proctype signer, restart
 *   node/documents/papers.c   accepting and keeping a revocation                   proctype papers
 *
 * -DHONEST puts a workload in front of two doors (and bounds faults), for what must happen in the end. The other switches
 * are mutants and variants: ./run says which property each must break.
 *
 * Properties:
 *   once        at most one GRANT entry for a key, while its record is kept (grant_end; here: to the chain's end)
 *   counted     as many quota units as GRANT entries
 *   durable     no answer before its entry is committed and under a signed checkpoint
 *   revocation  no answer while a revocation is in force
 *   closed      no answer from a process that has accepted a revocation
 *   kept        no answer once a revocation is on the disk, whatever crashes
 *   links       no answer to other links of earlier stages than those of the grant
 *   same        all answers for one key are the same bytes
 *   bounded     at most 3 reissues, so at most 4 answers
 *   spared      no "too often" before the grant and each reissue was answered, or lost to a
 *               fault after its entry
 *   ends        a workload that keeps asking gets an answer or a final refusal (bounded faults,
 *               fair scheduling)
 *   signs       a committed entry gets its signature, also after a crash
 *   reached     must break: it shows that all four answers can be given
 *
 * Two visits at a time take 1.5 million states, three (run --deep) 21 million. Mutants run with
 * one reissue. Three break more than their target: an answer before the entry escapes links,
 * same and bounded, since only the log binds; a second GRANT brings more answers (bounded) and
 * lets one twin use up the reissue of the other (spared); checking too early breaks closed and
 * kept along with revocation.
 *
 * Left out: documents but for one bit "revoked", entries of denials, evidence, groups of several
 * appends (they commit together: fewer cases), the bytes of proofs. Assumed: a commit is atomic
 * and durable; no visit lasts as long as the skew (120 s); the clock does not run past the end
 * of a chain plus skew and come back. `once` needs the last two, and two rules of the code: no
 * grant is written at or after the end of its chain (with_grant), and the sweep goes by the time
 * of the newest entry. By the raw clock, one that ran ahead would allow a second grant.
 *
 * Two wishes cannot be had; they must break, and so must what their cures cost:
 * - remembered: no answer ever after a revocation was in force. A document is in force at once
 *   (papers_shelve) and on the disk a commit or a second later (papers_flush); a crash in
 *   between forgets it. VAR_WRITE_FIRST keeps the promise in name only: it also answers between
 *   acceptance and commit, without end on a full disk, and breaks closed. Others may rely on the
 *   DOCUMENT entry, which is written with the document: from there on kept holds. Before it
 *   nothing was acknowledged, and a workload that names the newer status is asked for it.
 * - lucky: no reissue is used up by a dying connection. A reissue counts with its entry, so four
 *   faults before the hand-over (connection lost, crash, late signature, revocation) end in a
 *   final refusal; the workload tries another member or a new walk. VAR_COUNT_LATE breaks
 *   bounded: a crash after the send leaves an answer uncounted. Refunding on a dead connection
 *   leaves entries unbounded and gains nothing, since an attacker can as well cut it after the
 *   hand-over. What is promised is spared: a Busy, a visit that ends before its entry and an
 *   absent token cost nothing. */

#ifndef DOORS
#define DOORS 2
#endif
#ifndef REISSUES
#define REISSUES 3 /* node/release/grant.h: GRANT_REISSUES_MAX; for mutants 1 */
#endif
#define CAP (REISSUES + 2) /* counters of mutants stop here */
#define BUMP(x) x = (x < CAP -> x + 1 : x)

/* ---- on the disk */
bool d_grant, d_prev;           /* there is a grant; made under these links of earlier stages */
byte d_answer, d_reissues;      /* its answer; how often it was given again */
bool d_revoked;                 /* a status that revokes was kept */
byte grants, reissues, quota;   /* entries of these types, units counted: all that there ever were */
bool owed;                      /* there are entries that no checkpoint has covered yet */

/* ---- in memory */
bool up = true, open;           /* the process runs; its log has signed what it found */
bool revoked;                   /* the status in force revokes */
bool pending[DOORS];            /* this visit's entry is written and not signed */
bool grant_signed;              /* a checkpoint covers the GRANT entry */
bool dirty;                     /* the log knows of such entries */
bool asking, ask_grant, ask_for[DOORS]; /* a question at the token and what it will cover */
bool inside[DOORS];             /* this visit is past its appraisal: it is a twin to others */
bool stuck;                     /* MUT_LEAK: one that will never end */
byte home = DOORS;              /* doors without a visit */

/* ---- around */
byte time;                      /* 0: the chain is valid, 1: its not_after has passed, 2: and the skew */

/* ---- what the properties look at */
bool early, late, opened_again, undone, forgotten, crossed, differs, burnt, unlucky;
bool taken;                     /* this process has accepted the revocation */
bool was_revoked, was_kept;     /* it was in force some day; it was on the disk some day */
byte answers, first;
byte losses;                    /* visits that wrote an entry and ended without an answer: something went wrong behind it */

#ifdef HONEST
mtype = { IDLE, CALLED, ANSWER, BUSY, AGAIN, FINAL, LOST };
mtype line[DOORS] = IDLE;
bool deaf[DOORS];              /* the workload has given this connection up */
bool opened, reason;
byte faults = 2;                /* answers or connections lost */
byte crashes = 1, absences = 1;
bool token = true;
#define TOKEN token
#define AWAY !token
#define GONE deaf[me]
#define FAILS false
#define BEGINS line[me] == CALLED
#define SAY(x) line[me] = (line[me] == CALLED -> x : line[me])
#else
#define TOKEN true /* it answers, or does not, as it likes */
#define AWAY true
#define GONE true
#define FAILS true
#define BEGINS true
#define SAY(x) skip
#endif

#define TWIN (inside[0] + (DOORS > 1 -> inside[1] : 0) + (DOORS > 2 -> inside[DOORS - 1] : 0) > 0 || stuck)

inline hand_over(a, p)
{
#ifdef HONEST
    SAY(ANSWER)
#else
    early = early || !d_grant || !grant_signed;
    late = late || revoked;
    opened_again = opened_again || taken;
    undone = undone || was_kept;
    forgotten = forgotten || was_revoked;
    crossed = crossed || p != d_prev;
    differs = differs || (answers > 0 && first != a);
    first = (answers == 0 -> a : first);
    spent = false;
    BUMP(answers)
#endif
}

/* node/release/visit.c: check_last and the hand-over are one callback on the loop */
inline release(a, p)
{
    atomic {
        if
        :: revoked || time > 0 -> goto refused
        :: else
        fi;
#ifdef MUT_TOCTOU
    };
    atomic {
#endif
        if
        :: GONE -> goto gone /* the connection went meanwhile: what is written stays written */
        :: hand_over(a, p)
        fi
    }
}

/* node/ledger: done comes with the signature, or with ERR_TOKEN when that takes too long */
inline wait_for(condition)
{
    if
    :: condition
    :: AWAY && !(condition) -> goto away
    fi
}

#ifdef MUT_PREVHASH
#define SAME_LINKS true
#else
#define SAME_LINKS d_prev == prev
#endif
#ifdef MUT_UNCOUNTED
#define UNDER_LIMIT true
#else
#define UNDER_LIMIT d_reissues < REISSUES
#endif

active [DOORS] proctype door()
{
    byte me = _pid, answer;
    bool prev, spent; /* spent: an entry was written for this visit, and no answer has left yet */

start:
    atomic { open && BEGINS -> home-- };
    {
        /* Begin and Attest: documents, links, evidence, factors; nothing of them lasts */
        atomic {
            if
            :: revoked || time > 0 -> goto refused
            :: else
            fi;
#ifndef HONEST
            if /* perhaps with other links under the same key */
            :: prev = true
            :: skip
            fi
#endif
        };
        atomic {
#ifdef MUT_CREATE
            inside[me] = true
#else
            if
#ifdef MUT_SPENT
            :: TWIN && d_grant && d_reissues < REISSUES -> d_reissues++; goto busy
            :: TWIN && !(d_grant && d_reissues < REISSUES) -> goto busy
#else
            :: TWIN -> goto busy
#endif
            :: else -> inside[me] = true
            fi
#endif
        };

        atomic { /* on the store thread: is there a grant already? */
            if
            :: d_grant -> answer = d_answer; goto again
            :: else
            fi
        };

        atomic { /* the token's work: the bytes differ from visit to visit, since the link names time and versions */
            if
            :: answer = 1
#ifndef HONEST
            :: answer = 2
#endif
            :: AWAY -> goto away
            :: GONE -> goto gone /* the connection went */
            fi
        };
#ifdef MUT_EARLY
        release(answer, prev);
#endif

        atomic { /* one transaction: no such grant yet, then entry, grant and quota */
            if
#ifdef MUT_CREATE
            :: d_grant && d_prev == prev ->
                BUMP(grants); BUMP(quota); owed = true; dirty = true; pending[me] = true;
                answer = d_answer
            :: d_grant && d_prev != prev -> goto busy
#else
            :: d_grant -> goto busy
#endif
            :: !d_grant ->
                BUMP(grants); owed = true; dirty = true; pending[me] = true; grant_signed = false; spent = true;
                d_grant = true; d_prev = prev; d_answer = answer; d_reissues = 0;
#ifdef MUT_APART
                skip
            fi
        };
        atomic {
            if
            :: true ->
#endif
                BUMP(quota)
            fi
        };
        if
        :: skip
        :: FAILS -> goto away /* ERR_STORAGE: it may be there all the same */
        fi;
#ifndef MUT_UNSIGNED
        wait_for(!pending[me]);
#endif
#ifndef MUT_EARLY
        release(answer, prev);
#endif
        goto gone;

again: /* the grant is there: the same bytes once more */
        skip;
#ifdef MUT_FRESH
        if
        :: answer = 1
        :: answer = 2
        fi;
#endif
        atomic { /* one transaction: may it be, the count, an entry */
            if
            :: !d_grant || time > 1 -> goto refused
#ifndef MUT_PREVHASH
            :: d_grant && d_prev != prev -> goto refused
#endif
#ifndef MUT_UNCOUNTED
            :: d_grant && SAME_LINKS && d_reissues >= REISSUES ->
                burnt = burnt || answers + losses < 1 + REISSUES;
                unlucky = unlucky || answers == 0;
                goto refused
#endif
            :: d_grant && SAME_LINKS && UNDER_LIMIT ->
#ifndef VAR_COUNT_LATE
                d_reissues = (d_reissues < REISSUES -> d_reissues + 1 : d_reissues);
#endif
                BUMP(reissues); owed = true; dirty = true; pending[me] = true; spent = true;
#ifdef MUT_QUOTA
                BUMP(quota)
#endif
            fi
        };
        wait_for(!pending[me]);
        wait_for(grant_signed); /* node_log_receipt */
        release(answer, prev);
#ifdef VAR_COUNT_LATE
        atomic { d_reissues = (d_reissues < REISSUES -> d_reissues + 1 : d_reissues) };
#endif
        goto gone;

busy:
        atomic { SAY(BUSY) };
        goto gone;
away: /* ERR_TOKEN, ERR_STORAGE: come again */
        atomic { SAY(AGAIN) };
        goto gone;
refused:
        atomic { SAY(FINAL) };
gone:
        skip
    } unless { !up };
    atomic {
        home++; pending[me] = false; ask_for[me] = false; prev = false; answer = 0;
#ifndef HONEST
        losses = (spent && losses < CAP -> losses + 1 : losses);
#endif
        spent = false;
#ifdef MUT_LEAK
        stuck = stuck || (inside[me] && up && deaf[me]);
#endif
        inside[me] = false;
#ifdef HONEST
        line[me] = (deaf[me] -> IDLE : (line[me] == CALLED -> LOST : line[me]));
        deaf[me] = false;
#endif
    };
    goto start
}

/* The signer: one question at a time, over all that is written when it is asked. The log opens once all is signed. */
active proctype signer()
{
    byte i;
    do
    :: d_step {
           up && !asking && dirty ->
           asking = true; dirty = false; ask_grant = d_grant;
           i = 0; do :: i < DOORS -> ask_for[i] = pending[i]; i++ :: else -> break od; i = 0
       }
    :: d_step {
           up && asking && TOKEN ->
           asking = false; owed = dirty; grant_signed = grant_signed || ask_grant; ask_grant = false;
           i = 0; do :: i < DOORS -> pending[i] = pending[i] && !ask_for[i]; ask_for[i] = false; i++ :: else -> break od;
           i = 0
       }
    :: d_step { up && asking && AWAY -> asking = false; dirty = true; ask_grant = false }
    :: d_step { up && !open && !asking && !dirty -> open = true }
    od
}

/* Crash at any point, then a start: what was committed and not signed is signed before the doors open. */
active proctype machine()
{
    byte i;
    do
    :: d_step {
#ifdef HONEST
           crashes > 0 && up -> crashes--;
#else
           up ->
#endif
           up = false; open = false; dirty = false; stuck = false; asking = false; ask_grant = false; grant_signed = false;
           taken = false;
           i = 0; do :: i < DOORS -> pending[i] = false; ask_for[i] = false; inside[i] = false; i++ :: else -> break od;
           i = 0
       }
    :: d_step {
           !up && home == DOORS ->
#ifdef MUT_FORGET
           up = true; revoked = false;
#else
           up = true; revoked = d_revoked;
#endif
#ifdef MUT_RECOVERY
           open = true
#else
           dirty = owed || d_grant /* the newest checkpoint may not have reached the disk: the same bytes once more */
#endif
       }
    od
}

#ifdef HONEST
active proctype surroundings()
{
    do
    :: token && absences > 0 -> absences--; token = false
    :: !token -> token = true
    od
}
#else
/* A status that revokes is in force at once and on the disk a little later. Lost in a crash before, it is offered anew. */
active proctype papers()
{
    do
#ifdef VAR_WRITE_FIRST
    :: d_step { up && open && !taken && !revoked -> taken = true }
    :: d_step { up && taken && !revoked -> revoked = true; was_revoked = true; d_revoked = true; was_kept = true }
#else
    :: d_step { up && open && !revoked -> taken = true; revoked = true; was_revoked = true }
    :: d_step { up && revoked && !d_revoked -> d_revoked = true; was_kept = true }
#endif
    od
}

active proctype surroundings()
{
    do
    :: atomic { time == 0 -> time = 1 }
#ifdef VAR_STALL
    :: atomic { time == 1 -> time = 2 }
#else
    :: atomic { time == 1 && home == DOORS -> time = 2 } /* no visit lasts as long as the skew */
#endif
#ifdef VAR_CLOCK
    :: atomic { time == 2 -> time = 0 }                  /* a clock that ran ahead is set right */
#endif
    :: d_step { time == 2 && up && d_grant -> d_grant = false; d_prev = false; d_answer = 0; d_reissues = 0 } /* grant_sweep */
    od
}
#endif

#ifdef HONEST
/* Asks, waits, asks again on a new connection when it hears nothing, until it has its answer or a reason. */
active proctype workload()
{
    byte d;
    do
    :: opened || reason -> break
    :: atomic { !(opened || reason) && line[0] == IDLE -> d = 0; line[0] = CALLED };
wait:
       if
       :: atomic { line[d] == ANSWER && faults > 0 -> faults--; line[d] = IDLE } /* lost on the way */
       :: atomic { line[d] == ANSWER -> opened = true; line[d] = IDLE }
       :: atomic { line[d] == FINAL -> reason = true; line[d] = IDLE }
       :: atomic { line[d] == BUSY || line[d] == AGAIN || line[d] == LOST -> line[d] = IDLE }
       :: atomic { line[d] == CALLED && faults > 0 -> faults--; deaf[d] = true } /* gives this connection up */
       fi
    :: atomic { !(opened || reason) && line[0] != IDLE && line[1] == IDLE -> d = 1; line[1] = CALLED }; goto wait
    od
}
ltl ends { <> (opened || reason) }
ltl signs { [] (owed -> <> !owed) }
#else
#ifndef BUT_ONCE
#define BUT_ONCE false
#endif
#ifndef BUT_COUNTED
#define BUT_COUNTED false
#endif
#ifndef BUT_DURABLE
#define BUT_DURABLE false
#endif
#ifndef BUT_REVOCATION
#define BUT_REVOCATION false
#endif
#ifndef BUT_CLOSED
#define BUT_CLOSED false
#endif
#ifndef BUT_KEPT
#define BUT_KEPT false
#endif
#ifndef BUT_LINKS
#define BUT_LINKS false
#endif
#ifndef BUT_SAME
#define BUT_SAME false
#endif
#ifndef BUT_BOUNDED
#define BUT_BOUNDED false
#endif
#ifndef BUT_SPARED
#define BUT_SPARED false
#endif
#define P_ONCE (grants <= 1)
#define P_COUNTED (quota == grants)
#define P_DURABLE (!early)
#define P_REVOCATION (!late)
#define P_CLOSED (!opened_again)
#define P_KEPT (!undone)
#define P_LINKS (!crossed)
#define P_SAME (!differs)
#define P_BOUNDED (reissues <= REISSUES && answers <= 1 + REISSUES)
#define P_SPARED (!burnt)
/* These three must break: all answers that may be given can be given; and two wishes that cannot be had (see the top). */
ltl reached { [] (answers <= REISSUES) }
ltl remembered { [] !forgotten }
ltl lucky { [] !unlucky }
ltl once { [] P_ONCE }
ltl counted { [] P_COUNTED }
ltl durable { [] P_DURABLE }
ltl revocation { [] P_REVOCATION }
ltl closed { [] P_CLOSED }
ltl kept { [] P_KEPT }
ltl links { [] P_LINKS }
ltl same { [] P_SAME }
ltl bounded { [] P_BOUNDED }
ltl spared { [] P_SPARED }
/* all of them but those that this mutant or variant must break: -DBUT_… */
ltl rest { [] ((BUT_ONCE || P_ONCE) && (BUT_COUNTED || P_COUNTED) && (BUT_DURABLE || P_DURABLE) &&
               (BUT_REVOCATION || P_REVOCATION) && (BUT_CLOSED || P_CLOSED) &&
               (BUT_KEPT || P_KEPT) && (BUT_LINKS || P_LINKS) &&
               (BUT_SAME || P_SAME) && (BUT_BOUNDED || P_BOUNDED) && (BUT_SPARED || P_SPARED)) }
#endif
