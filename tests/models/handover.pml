/* handover: with an honest node, the TPM check denies no admitted workload, and counts no disagreement.
 *
 * Each change admits or removes the workload, and its policy may arrive after its status. The node hands over its documents at
 * its start, after a change, and after a refusal. After a refusal it then checks the visit again, and retries once. Either
 * process may restart, which ends the visit without a verdict. The operator resets the list, and switches enforcement on or off.
 * With SILENT, the node sends neither documents nor a quote.
 * Left out: several visits at a time, which share nothing but the handover, and the rules for documents (tpm_list.pml).
 *
 *   served     a workload that is admitted throughout its visit is not denied
 *   agreed     no disagreement is counted
 *   harmless   a tokend that only counts denies no such workload, even without the assumptions below
 *   current    when no handover is due, the list is that of the node's documents, unless it was reset
 *   reached    must break: an enforcing tokend refuses a visit, and serves its retry
 *
 * `served` and `agreed` need three assumptions. Each VAR_ switch removes one.
 *   VAR_CHANGE   No change arrives between the start of a refusal's handover and the retry. Otherwise a disagreement is counted.
 *   VAR_RESET    The list is not reset in that time. Otherwise an admitted workload is also denied.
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
bool enforces, is_due = true, was_reset, was_admitted;
bool is_denied, is_denied_while_counting, has_disagreed, has_served_retry;

#ifdef MUT_CACHED
#define WORKERS_LIST cached
#else
#define WORKERS_LIST list
#endif
#ifdef SILENT
#define PASSES false
#else
#define PASSES ADMITS(WORKERS_LIST)
#endif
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
#ifdef VAR_RESET
#define MAY_RESET true
#else
#define MAY_RESET (!IS_RETRYING)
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
    is_denied_while_counting = is_denied_while_counting || was_admitted && !enforces;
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
#if defined(SILENT) && !defined(MUT_REFUSES_SILENT)
    :: !enforces -> end_visit()
#endif
    :: else ->
#ifdef MUT_COUNTS_FIRST
       has_disagreed = true;
#endif
#if defined(SILENT) || defined(MUT_NO_RETRY)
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
    :: PASSES -> has_served_retry = has_served_retry || enforces; end_visit()
#ifdef VAR_NAMED
    :: !PASSES && enforces && list != checked -> visit = REFUSED
    :: !PASSES && !enforces && list != checked -> end_visit()
#endif
    :: else ->
       has_disagreed = true;
       if
#ifndef MUT_COUNTING_REFUSES
       :: !enforces -> end_visit()
#endif
       :: else -> deny()
       fi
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

#ifndef SILENT
    :: d_step { sent == 0 && (is_due || visit == REFUSED) -> sent = held; is_due = false;
                visit = (visit == REFUSED -> HANDING : visit) }
    :: d_step { sent != 0 -> list = (REPLACES -> sent : list); sent = 0; was_reset = false;
                visit = (visit == HANDING -> HANDED : visit) }
#endif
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

    :: d_step { MAY_RESET -> list = 0; was_reset = true }
    :: enforces = !enforces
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

#define CURRENT (is_due || sent != 0 || was_reset || list >= held)
ltl served { [] !is_denied }
ltl agreed { [] !has_disagreed }
ltl harmless { [] !is_denied_while_counting }
ltl current { [] CURRENT }
ltl reached { [] !has_served_retry }
ltl rest { [] (!is_denied && !has_disagreed && CURRENT) }
