/* restore: a network loses its hosts twice, and is restored from backups of any age.
 *
 * `next` stands for any sequence of numbers: the versions of a document or a secret, or the indexes of a log. A backup
 * copies the state at any moment, and a holder's cache or a workload may copy a later one. A restore merges the backup
 * with the cache, and continues at a floor that it takes from the clock. The workload accepts a status that lacks a
 * revocation which it knows only if it follows one that the root role has signed. Assumed: fewer than STEP numbers are
 * used in one tick of the clock. Left out: the contents of documents, and forged backups, whose signatures fail.
 *
 *   single   no number is used twice, so no two documents have one version and no log forks
 *   merged   a revocation that the backup or the cache has is in force after the restore
 *   consent  nothing opens without an earlier revocation, unless the root role has signed since the loss
 *   accepts  the workload accepts the documents of the restored network
 *   reached  must break: a secret opens after the second restore
 *
 * The MUT_ switches remove one defence each. */
#define STEP 3

typedef state { byte next; bool revokes }
state net, backup, cache, workload;
byte clock = 1, losses, written, step; /* step: the number of the last status that the root role has signed */
int used;
bool is_lost, is_signed = true, was_revoked;
bool reused, dropped, unapproved, refused, opened_again;

inline copy(to) { to.next = net.next; to.revokes = net.revokes }

inline use_number()
{
    reused = reused || (used & 1 << net.next);
    used = used | 1 << net.next;
    net.next++;
    written++
}

inline restore()
{
    net.next = (cache.next > backup.next -> cache.next : backup.next);
#ifdef MUT_BACKUP_ONLY
    net.revokes = backup.revokes;
#else
    net.revokes = backup.revokes || cache.revokes;
#endif
    dropped = dropped || (!net.revokes && (backup.revokes || cache.revokes));
#if defined(MUT_FIXED_GAP)
    net.next = net.next + STEP;
#elif !defined(MUT_NO_FLOOR)
    net.next = clock * STEP;
#endif
    written = 0;
#ifndef MUT_NO_STEP
    step = net.next;
#endif
    use_number();
    is_lost = false
}

active proctype world()
{
end:
    do
    :: d_step { !is_lost && written < STEP -> use_number() }
    :: d_step { !is_lost && written < STEP && !net.revokes -> use_number(); net.revokes = true; was_revoked = true }
    :: d_step { !is_lost -> copy(backup) }
    :: d_step { !is_lost -> copy(cache) }
    :: d_step { !is_lost && losses < 2 -> is_lost = true; is_signed = false; losses++; clock = losses + 1 }
    :: d_step { is_lost -> is_signed = true }
#ifdef MUT_UNSIGNED
    :: d_step { is_lost -> restore() }
#else
    :: d_step { is_lost && is_signed -> restore() }
#endif
    :: d_step {
        !is_lost ->
        refused = refused || net.next < workload.next || (workload.revokes && !net.revokes && step < workload.next);
        unapproved = unapproved || (was_revoked && !net.revokes && !is_signed);
        opened_again = opened_again || (losses == 2 && !net.revokes);
        copy(workload)
    }
    od
}

ltl single { [] !reused }
ltl merged { [] !dropped }
ltl consent { [] !unapproved }
ltl accepts { [] !refused }
ltl rest { [] !(reused || dropped || unapproved || refused) }
ltl reached { [] !opened_again }
