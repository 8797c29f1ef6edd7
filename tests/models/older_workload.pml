/* older_workload: a workload that cannot verify the SSHSIG form never gets an older value in place of the current one.
 *
 * It ignores each version, record and root that has the form, and every root after such a one. Without the newest root, it does not know a new
 * member of the team, or a new owner of the name. It then asks for the best version that it can verify.
 * Left out: nodes that are behind, which versions.pml has, and requests for a particular version, which a node cannot tell from the others.
 *
 *   newest_only   the workload opens only the current version of the present owner
 *   noticed       whenever it asks for the current version and would keep an older one, a node notes that for the administrators
 *   reached       must break: it opens a plain version at level 9
 *
 * The MUT_ switches remove one defence each. */
#define VERSIONS 3

bool is_raised, has_newest_root = true, has_new_owner, knows_new_owner, has_opened_raised, has_opened_old, is_unnoticed;
byte newest = 1, current = 1;
byte believed = 1;      /* the best version that the workload can verify */
bool has_form;          /* the current version, the record or a grant behind them */

#ifdef MUT_ONLY_FORM
#define MAY_BE_MISLED has_form
#else
#define MAY_BE_MISLED is_raised
#endif

#ifdef MUT_FORMER_OWNER
#define IS_CURRENT (believed == current)
#else
#define IS_CURRENT (believed == current && has_new_owner == knows_new_owner)
#endif

#if defined(MUT_ONLY_WALKS)
#define IS_NOTED false
#elif defined(MUT_IGNORES_ROOT)
#define IS_NOTED (has_form || has_new_owner != knows_new_owner)
#else
#define IS_NOTED (has_form || has_new_owner != knows_new_owner || !has_newest_root)
#endif

init {
    do
    :: is_raised = true
    :: atomic { is_raised -> has_newest_root = false }
    /* Somebody whom the workload knows puts a version in the plain form. */
    :: atomic { newest < VERSIONS -> newest++; current = newest; believed = newest; has_form = false }
    /* A member whom it does not know does so, with a plain grant in a later root. */
    :: atomic { newest < VERSIONS && !has_newest_root -> newest++; current = newest; has_form = false }
    /* A version, or a record that rolls back, has the form. */
    :: atomic { newest < VERSIONS && is_raised -> newest++; current = newest; has_form = true }
    :: atomic { is_raised -> current = 1; has_form = true }
    :: atomic { !has_new_owner -> has_new_owner = true; knows_new_owner = has_newest_root }
    /* The node grants the workload's request. */
    :: atomic {
           !has_form && (!MAY_BE_MISLED || IS_CURRENT) ->
           has_opened_raised = has_opened_raised || is_raised;
           has_opened_old = has_opened_old || believed != current || has_new_owner != knows_new_owner
       }
    /* A running program asks for the current version without a walk. */
    :: atomic { !IS_NOTED -> is_unnoticed = believed != current || has_new_owner != knows_new_owner }
    od
}

ltl newest_only { [] !has_opened_old }
ltl noticed { [] !is_unnoticed }
ltl reached { [] !has_opened_raised }
