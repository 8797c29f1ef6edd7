/* ending: a reader never reports a false end of a change, and never hides one that can still be applied.
 *
 * One change is posted, signed, and then applied or overtaken. Each message reaches a majority of three nodes, so one node may
 * lack it. The signer records the ending that the reader's own rule gives it, and may be slow. Later documents may remove the
 * evidence of either ending. A dishonest node invents an ending, which lacks a status key's signature, or lists a change
 * without its signatures after the others have deleted it. With THIEF, a stolen status key signs any ending at any time.
 * Left out: cancellations, which are signed themselves, and a node that withholds what only it has of a majority's answers.
 *
 *   truthful  the reader says "applied" or "lost" only if that is so; with THIEF, while the documents still show the ending
 *   shown     the reader reports no ending of a change that can still be applied
 *   reached   must break: the reader knows an ending that the documents no longer show
 *
 * The MUT_ switches remove one defence each. */
mtype = { none, applied, lost };

mtype truth = none, shown_by_documents = none, recorded = none, forged = none;
byte listing = 7, signatures; /* the sets of nodes that list the change, and that have its last signature */
bool is_false, is_hidden, is_known;

#define MAJORITY(set) (set == 3 || set >= 5)

inline choose_majority(set)
{
    if
    :: set = 3
    :: set = 5
    :: set = 6
    :: set = 7
    fi
}

inline decide(verdict)
{
    choose_majority(asked);
    record = recorded;
#ifdef MUT_UNSIGNED
    record = (forged != none -> forged : record);
#endif
    if
#ifdef MUT_RECORD_FIRST
    :: record != none -> verdict = record
#endif
    :: truth == none -> verdict = none
    :: truth != none && shown_by_documents != none -> verdict = shown_by_documents
    :: truth != none && shown_by_documents == none ->
        if
        :: record != none -> verdict = record
#ifdef MUT_MINORITY
        :: record == none && (listing & asked) != 0 && (signatures & asked) == 0 -> verdict = lost
#else
        :: record == none && MAJORITY((listing & asked)) && (signatures & asked) == 0 -> verdict = lost
#endif
        :: else -> verdict = none
        fi
    fi;
    asked = 0; record = none
}

active proctype network()
{
    byte asked;
    mtype record, verdict;
end:
    do
    :: atomic { truth == none && signatures == 0 -> choose_majority(signatures) }
    :: atomic { truth == none && signatures != 0 -> truth = applied; shown_by_documents = applied }
    :: atomic { truth == none -> truth = lost; shown_by_documents = lost }
    :: shown_by_documents = none
    :: atomic { recorded == none -> decide(verdict); recorded = verdict; verdict = none }
    :: atomic { truth != none -> listing = 1; signatures = 0; recorded = none } /* all but the first node have deleted it */
    :: forged = applied
    :: forged = lost
#ifdef THIEF
    :: recorded = applied
    :: recorded = lost
#endif
    :: atomic {
        decide(verdict);
#ifdef THIEF
        is_false = is_false || (shown_by_documents != none && verdict != truth);
#else
        is_false = is_false || (verdict != none && verdict != truth);
#endif
        is_hidden = is_hidden || (truth == none && verdict != none);
        is_known = is_known || (shown_by_documents == none && verdict == applied);
        verdict = none
    }
    od
}

ltl truthful { [] !is_false }
ltl shown { [] !is_hidden }
ltl reached { [] !is_known }
