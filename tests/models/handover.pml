/* handover: with an honest node, the TPM check denies no admitted workload, and the node logs no disagreement.
 *
 * Each change admits or removes the workload, and its policy may arrive after its status. The node hands over its documents at
 * its start, after a change, and after a refusal. After a refusal it then checks the visit again, and retries once. Either
 * process may restart, which ends the visit without a verdict. The list may be damaged. A reset is a handover like any other,
 * because the old list serves until it is replaced.
 * Left out: several visits at a time, which share nothing but the handover, and the rules for documents (tpm_list.pml).
 *
 *   served     a workload that is admitted throughout its visit is not denied
 *   agreed     no disagreement is logged
 *   current    when no handover is due, the list is that of the node's documents, unless it was damaged
 *   reached    must break: tokend refuses a visit, and serves its retry
 *
 * `served` and `agreed` need three assumptions. Each VAR_ switch removes one.
 *   VAR_CHANGE   No change arrives between the start of a refusal's handover and the retry. Otherwise a disagreement is logged.
 *   VAR_DAMAGE   The list is not damaged in that time. Otherwise an admitted workload is also denied.
 *   VAR_AHEAD    tokend's documents are not newer than the node's, as they can be after a refresh, or after a crash of the node.
 * With VAR_NAMED none is needed: a refusal is final only if the list is of the documents by which the node admitted the visit.
 *
 * The MUT_ switches remove one defence each. */
#define VERSIONS 4

/* Documents are numbered 2 * version, plus 1 once the policy has arrived. 0 stands for none. */
#define ADMITS(documents) (documents % 2 == 1 && admits[documents / 2])

mtype = { IDLE, FIRST, REFUSED, HANDING, HANDED, SECOND };
mtype visit = IDLE;
bool admits[VERSIONS + 1];
byte held = 3, sent, list, checked, cached;
bool is_due = true, is_damaged, was_admitted;
bool is_denied, has_disagreed, has_served_retry;

#ifdef MUT_CACHED
#define WORKERS_LIST cached
#else
#define WORKERS_LIST list
#endif
#define PASSES ADMITS(WORKERS_LIST)
#ifdef MUT_NEWER_STATUS_ONLY
#define REPLACES (sent / 2 > list / 2)
#else
#define REPLACES (sent >= list)
#endif

#define IS_RETRYING (visit == HANDING || visit == HANDED || visit == SECOND)
#ifdef VAR_CHANGE
#define MAY_CHANGE true
#else
#define MAY_CHANGE (!IS_RETRYING)
#endif
#ifdef VAR_DAMAGE
#define MAY_DAMAGE true
#else
#define MAY_DAMAGE (!IS_RETRYING)
#endif

inline end_visit()
{
    visit = IDLE;
    was_admitted = false;
    checked = 0
}

inline deny()
{
    is_denied = is_denied || was_admitted;
    end_visit()
}

inline take(documents)
{
    held = documents;
    was_admitted = was_admitted && ADMITS(held);
#ifndef MUT_NOT_AFTER_CHANGE
    is_due = true
#endif
}

inline first_attempt()
{
    if
    :: PASSES -> end_visit()
    :: else ->
#ifdef MUT_LOGS_FIRST
       has_disagreed = true;
#endif
#if defined(MUT_NO_RETRY)
       deny()
#elif defined(MUT_JOINS)
       visit = (sent != 0 -> HANDING : REFUSED)
#elif defined(MUT_NOT_AFTER_REFUSAL)
       visit = (is_due || sent != 0 -> REFUSED : HANDED)
#else
       visit = REFUSED
#endif
    fi
}

inline second_attempt()
{
    if
    :: PASSES -> has_served_retry = true; end_visit()
#ifdef VAR_NAMED
    :: !PASSES && list != checked -> visit = REFUSED
#endif
    :: else -> has_disagreed = true; deny()
    fi
}

active proctype host()
{
end:
    do
    :: d_step { MAY_CHANGE && held / 2 < VERSIONS -> take(held / 2 * 2 + 2) }
    :: d_step { MAY_CHANGE && held / 2 < VERSIONS -> admits[held / 2 + 1] = true; take(held / 2 * 2 + 2) }
    :: d_step { MAY_CHANGE && held % 2 == 0 -> take(held + 1) }
#ifdef VAR_AHEAD
    :: d_step { held / 2 < VERSIONS && list <= held -> list = held / 2 * 2 + 3 }
#endif

    :: d_step { sent == 0 && (is_due || visit == REFUSED) -> sent = held; is_due = false;
                visit = (visit == REFUSED -> HANDING : visit) }
    :: d_step { sent != 0 -> list = (REPLACES -> sent : list); sent = 0; is_damaged = false;
                visit = (visit == HANDING -> HANDED : visit) }
#ifdef MUT_CACHED
    :: cached = list
#endif

    :: d_step { visit == IDLE && ADMITS(held) -> visit = FIRST; was_admitted = true }
    :: d_step { visit == FIRST -> first_attempt() }
#ifdef MUT_NO_SECOND_CHECK
    :: d_step { visit == HANDED -> visit = SECOND }
#else
    :: d_step { visit == HANDED && ADMITS(held) -> visit = SECOND; checked = held }
    :: d_step { visit == HANDED && !ADMITS(held) -> deny() }
#endif
    :: d_step { visit == SECOND -> second_attempt() }

    :: d_step { MAY_DAMAGE -> list = 0; is_damaged = true }
    :: d_step { /* tokend restarts, and the node repeats a handover that has failed */
           is_due = is_due || sent != 0;
           sent = 0;
#ifdef MUT_RETRIES_AFTER_FAILURE
           visit = (visit == HANDING -> HANDED : visit)
#else
           end_visit()
#endif
       }
    :: d_step { /* the node restarts */
           sent = 0;
           end_visit();
#ifdef MUT_NOT_AT_START
           is_due = false
#else
           is_due = true
#endif
       }
    od
}

#define CURRENT (is_due || sent != 0 || is_damaged || list >= held)
ltl served { [] !is_denied }
ltl agreed { [] !has_disagreed }
ltl current { [] CURRENT }
ltl reached { [] !has_served_retry }
ltl rest { [] (!is_denied && !has_disagreed && CURRENT) }
