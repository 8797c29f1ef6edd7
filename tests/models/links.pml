/* links: how long an approval or a time window counts at later stages (common/admission/link_expiry.h).
 *
 * One walk of three stages, one node each. Stage 0 rests on an approval, or with -DWINDOW on a time window; stage 1 on an
 * approval; stage 2 on neither. Time passes and revocations reach each node at any moment, also between the check after
 * the Attest and the sending of the answer. The workload may come back for a reissue. With -DLIAR the earlier nodes write
 * the chain's end into their links. Left out: clock skew; standing approvals, which count as given at the grant.
 *
 *   revocation  no node sends an answer once it knows that an approver of an earlier stage is revoked
 *   lifetime    no node sends an answer after an earlier approval or window has ended, plus WITHIN for each later stage
 *               that asks people. Against a liar an approval counts as ending WITHIN after the grant
 *   usable      a workload that waits only for approvers, and for each less than WITHIN, is not refused
 *   reached     must break: the last stage does answer
 *
 * The MUT_ switches remove one defence each; ./run says which property each must break. */
#define STAGES 3
#define WITHIN 3
#define CLOSES 2 /* the window */
#define CHAIN_END 10
#define ASKS(s) (s == 1 || (s == 0 && !IS_WINDOW))
#define LEAST(a, b) ((a) < (b) -> (a) : (b))
#define ALLOWED(s) (s == 0 -> WITHIN : 0)

#ifdef WINDOW
#define IS_WINDOW true
#else
#define IS_WINDOW false
#endif
#ifdef MUT_NO_ALLOWANCE
#define ALLOWANCE(s) 0
#else
#define ALLOWANCE(s) ALLOWED(s)
#endif

byte now, stage;
byte ends[STAGES]; /* of the stage's approval or window; 0: nobody has approved */
byte issued[STAGES], not_after[STAGES];
byte revoked[STAGES]; /* what each node knows: a bit for the approver of each stage */
byte waited;
bool attested, delayed, holds;
bool after_revocation, after_end, refused_unfairly, answered;

/* What a later node can compute without believing the link's not_after. */
#define RECOMPUTED(j) ((ASKS(j) -> issued[j] + WITHIN : CLOSES) + ALLOWANCE(j))
#ifdef LIAR
#define PROMISED(j) ((ASKS(j) -> issued[j] + WITHIN : CLOSES) + ALLOWED(j))
#else
#define PROMISED(j) (ends[j] + ALLOWED(j))
#endif

inline check_links()
{
    holds = now < CHAIN_END;
#ifndef MUT_UNCHECKED
    for (j : 0 .. stage - 1) {
        holds = holds && now < not_after[j];
#ifndef MUT_TRUST_ISSUER
        holds = holds && now < RECOMPUTED(j);
#endif
#ifdef MUT_PREVIOUS_ONLY
        holds = holds && !(ASKS(j) && j == stage - 1 && revoked[stage] >> j & 1);
#else
        holds = holds && !(ASKS(j) && revoked[stage] >> j & 1);
#endif
    }
    j = 0;
#endif
}

inline send()
{
    for (j : 0 .. stage - 1) {
        after_revocation = after_revocation || (ASKS(j) && revoked[stage] >> j & 1);
        after_end = after_end || now >= PROMISED(j);
    }
    j = 0;
    answered = answered || stage == STAGES - 1;
}

active proctype walk()
{
    short j;
    ends[0] = (IS_WINDOW -> CLOSES : 0);
end:
    do
    :: d_step { /* time passes */
        now < CHAIN_END -> now++;
        if
        :: ASKS(stage) && ends[stage] == 0 && waited < WITHIN - 1 -> waited++
        :: else -> delayed = true
        fi
    }
    :: atomic { /* a revocation reaches this stage's node */
        stage > 0 ->
        if
        :: revoked[stage] = revoked[stage] | 1
        :: revoked[stage] = revoked[stage] | 2
        fi;
        delayed = true
    }
    :: atomic { /* an approver signs, for WITHIN or less */
        ASKS(stage) && ends[stage] == 0 ->
        if
        :: ends[stage] = now + 1
        :: ends[stage] = now + WITHIN
        fi
    }
    :: d_step { /* Attest, for a grant or a reissue */
        !attested && (stage == STAGES - 1 || now < ends[stage]) ->
        check_links();
        attested = holds;
        refused_unfairly = refused_unfairly || (!holds && !delayed);
        if
        :: attested && not_after[stage] == 0 ->
            issued[stage] = now;
#ifdef LIAR
            not_after[stage] = CHAIN_END
#else
            not_after[stage] = (stage == STAGES - 1 -> CHAIN_END : LEAST(CHAIN_END, ends[stage] + ALLOWANCE(stage)))
#endif
        :: else
        fi;
        holds = false
    }
    :: atomic { /* the answer leaves; the workload goes on, or has lost it */
        attested -> attested = false;
#ifdef MUT_NOT_AT_SEND
        holds = true;
#else
        check_links();
#endif
        if
        :: holds ->
            send();
            if
            :: stage < STAGES - 1 -> stage++; waited = 0
            :: skip
            fi
        :: else
        fi;
        holds = false
    }
    od
}

ltl revocation { [] !after_revocation }
ltl lifetime { [] !after_end }
ltl usable { [] !refused_unfairly }
ltl reached { [] !answered }
