/* revoked_member: the status key revokes a member of a team, whose key a thief uses until the root role removes it.
 *
 * The member has put OLD, which at least one of two honest nodes has stored. The thief signs NEW, an envelope or a record with any date and
 * number. He offers it to either node in a Publish, or in the documents that a workload brings to a visit. Each node also copies what the
 * other has stored. The nodes get the revocation one after the other, and `enfilade revoke` succeeds when both have it. The status key
 * signs further statuses, and the root role may lift the revocation.
 *
 *   stopped    what the thief signs after the command has succeeded is stored nowhere, unless the root role has lifted the revocation
 *   agree      a node never refuses to copy what the other has stored, so both end with the same documents
 *   stays      a stored value can be released, so a thief of the status key takes back no put
 *   reached    must break: a node accepts NEW after the root role has lifted the revocation
 *
 * With OPERATOR, the thief also operates a node, or imports files on a node's host. That breaks `stopped`, so that node must be revoked too.
 * Left out: the removal (team.pml), and the versions of the status (reserve.pml). */
#define OLD 1
#define NEW 2

byte held[2];
bool revokes[2];
bool is_revoked, has_succeeded, is_lifted;
bool is_signed, is_late;
bool is_refused, is_closed, is_back;

inline offer(n)
{
    held[n] = held[n] | NEW;
    is_back = is_back || (is_late && is_lifted)
}

#ifdef MUT_ONLY_PUBLISH
#define VISIT_MAY_BRING(n) true
#else
#define VISIT_MAY_BRING(n) (!revokes[n])
#endif
#ifdef MUT_STATUS_LIFTS
#define MAY_DROP true
#else
#define MAY_DROP is_lifted
#endif
#ifdef MUT_ANY_NODE
#define SUCCEEDS (revokes[0] || revokes[1])
#else
#define SUCCEEDS (revokes[0] && revokes[1])
#endif

active [2] proctype node()
{
end:
    do
    :: d_step { is_signed && !revokes[_pid] -> offer(_pid) }
    :: d_step { is_signed && VISIT_MAY_BRING(_pid) -> offer(_pid) }
#ifdef OPERATOR
    :: d_step { is_signed -> offer(_pid) }
#endif
#ifdef MUT_REPLICAS
    :: d_step { revokes[_pid] && (held[1 - _pid] & ~held[_pid]) -> is_refused = true }
#endif
    :: d_step { held[1 - _pid] & ~held[_pid] -> held[_pid] = held[_pid] | held[1 - _pid] }
#ifdef MUT_RELEASE
    :: d_step { revokes[_pid] && held[_pid] -> is_closed = true }
#endif
    :: d_step { is_revoked && !is_lifted && !revokes[_pid] -> revokes[_pid] = true }
    :: d_step { revokes[_pid] && MAY_DROP -> revokes[_pid] = false }
    od
}

active proctype people()
{
    held[0] = OLD;
end:
    do
    :: d_step { !is_revoked -> is_revoked = true }
    :: d_step { !has_succeeded && SUCCEEDS -> has_succeeded = true }
    :: d_step { !is_signed -> is_signed = true; is_late = has_succeeded }
    :: d_step { is_revoked && !is_lifted -> is_lifted = true }
    od
}

#define STOPPED (!is_late || is_lifted || !((held[0] | held[1]) & NEW))
ltl stopped { [] STOPPED }
ltl agree { [] !is_refused }
ltl stays { [] !is_closed }
ltl reached { [] !is_back }
ltl rest { [] (STOPPED && !is_refused && !is_closed) }
