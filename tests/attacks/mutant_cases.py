# mutant_cases: the unittest cases that without_defence.py runs without a defence, and the check at which each must then fail.
"""The cases of a group share their class's network, and run in this order. An attack that succeeds leaves its traces there, so the most
harmful one comes last. A row with only a case prepares the network for the following rows, and must pass."""
from typing import NamedTuple


class Row(NamedTuple):
    case: str  # the class, a dot, and the beginning of the method's name
    mutant: str = ""
    check: str = ""  # a part of the test's line that fails, or of a line that calls it
    outcome: str = ""  # a regular expression for that failure's message, which shows that the attack has succeeded


EXIT_0 = r": exit 0: "
OPENED = r"\(0, 'open sesame'\) != \(3, ''\)"
NOT_REVOKED = r"\[\] != \['web-1'\]"
ACCEPTED = r"^'ok' != "
APPROVED = r"\['dave'\] != \[\]"
STORED = r"\('ok', 'LoggedIn'\) != "

# The group NAME is the test attack.NAME.mutants. Its file is below tests/.
GROUPS = {
    "access": ("attacks/attack_access.py", [
        Row("Access.test_login_cannot_be_replayed", "LOGIN_SIGNATURE", 'self.line("n2"), "Login"', "'LoggedIn' != 'signature'"),
        Row("Access.test_wrong_logins", "LOGIN_EXPIRY", "make(line), error", "'LoggedIn' != 'expired'"),
        Row("Access.test_leaf_that_only_has_the_name", "LOGIN_LEAF", '"leaf": leaf', "'LoggedIn' != 'signature'"),
        Row("Access.test_removed_key_loses_its_rights", "REQUEST_RIGHTS", '["SaltsGet", "ViewGet"]', "'ViewGet': 'View'"),
        Row("Defaults.test_only_an_enrolled_key", "LISTED_KEY", "self.ask_for_policy(", "'Documents' != 'tls'"),
        Row("Defaults.test_the_status_key_alone", "RESET_NEEDS_ROOT", "line.publish(", r"\['ok'\] != \['threshold'\]")]),
    "endings": ("integration/approvals/endings_test.py", [
        Row("Endings.test_a_flood_of_requests", "ANSWERS_BUDGET", "self.assert_reported(other[0]", r"\[\] != \[\('refused'")]),
    "add": ("attacks/attack_add.py", [
        Row("Founder.test_a_former_node", "FOUNDING_DOCUMENTS", "self.assert_refused(", EXIT_0),
        Row("Founder.test_a_node_and_a_key", "WHOLE_NETWORK", "self.assert_refused(", EXIT_0),
        Row("Proposer.step_1", "SAME_EFFECT", "FIRST, EVERYBODY, code=5", EXIT_0)]),
    "waiting": ("attacks/attack_waiting.py", [
        Row("Waiting.step_1", "RIVAL_OVERLAP", '"web-2", code=5', EXIT_0),
        Row("Waiting.step_2", "SHARED_SIGNER", "second, code=2", EXIT_0),
        Row("Waiting.step_6", "REMOVED_STATUS_KEY", "stdin=line, code=2", EXIT_0),
        Row("Waiting.step_3"),
        Row("Waiting.step_4", "WAITING_SIGNERS", '"change", "show"', "'applying' != 'outdated'"),
        Row("Waiting.step_5", "ROSTER_FLOOR", "keys.offer(", ACCEPTED)]),
    "ending": ("attacks/attack_ending.py", [
        Row("Endings.step_1"),
        Row("Endings.step_2", "ENDING_REFUTED", "self.state(self.removal)", r"\('applied', 'applied', set\(\)\) != "),
        Row("Endings.step_3"),
        Row("Endings.step_4", "ENDING_SIGNED", '"outdated")', "'applied' != 'outdated'"),
        Row("Endings.step_5", "ENDING_MAJORITY", "self.called_lost()", "in the first set but not the second")]),
    "admit": ("integration/changes/admit_test.py", [
        Row("Admit.step_1"),
        Row("Admit.step_5", "TUPLE", 'self.admit("db-1", code=3)', EXIT_0),
        Row("Admit.step_6_two", "ADMIT_OPERATORS", 'self.admit("db-2", code=3)', EXIT_0),
        Row("Admit.step_6_with_fewer", "ENTER_PINNED_PCRS", '"--workloads", "db-3"', EXIT_0)]),
    "approvers": ("integration/approvals/by_name_test.py", [
        Row("ByName.step_1"),
        Row("ByName.step_2", "APPROVER_IS_PERSON", '"shop/=n2"', EXIT_0),
        Row("ByName.step_3_a", "APPROVERS_SUFFICE", '"shop/=alice:web-2,bob:web-2"', EXIT_0)]),
    "prefixes": ("attacks/attack_prefixes.py", [
        Row("Prefixes.step_1", "ENTER_EXCEPTION", "requires a TPM", EXIT_0),
        Row("Prefixes.step_2", "UNNAMED_PREFIX", "could also open", EXIT_0),
        Row("Prefixes.step_3", "LEAVE_VERSIONS", "could still open", EXIT_0),
        Row("Prefixes.step_4", "SOURCE_SIGNED", "no signed policy planted", EXIT_0),
        Row("Prefixes.step_5", "PUT_KEEPS_APPROVALS", '"safe/root"', EXIT_0),
        Row("Prefixes.step_6", "REUSED_NAME", 'self.next_version("frank")', "unexpectedly found"),
        Row("Prefixes.step_7", "EMPTY_POLICY", "You have signed the policy", "unexpectedly found"),
        Row("Prefixes.step_8", "FIT_KEEPS_RULES", "has the key `vendors`", EXIT_0),
        Row("Prefixes.step_9", "OLD_POLICY_DEMANDS", "mail-9 can now open", r"\['mail', 'mail-2'\] != "),
        Row("Prefixes.step_a", "PREFIX_FURTHER", "which has mail/smtp", EXIT_0),
        Row("Prefixes.step_b", "OLD_TAKES_NO_NAME", "takes no new names", EXIT_0)]),
    "false_status": ("attacks/attack_proposer.py", [
        Row("Proposer.step_1", "VERIFIED_STATUS", "web-2 can now open shop/", "No policy admits web-2 yet")]),
    "false_date": ("attacks/attack_proposer.py", [
        Row("Proposer.step_1"),
        Row("Proposer.step_3", "KEEPS_VERSIONS", "enfilade revoke --member heidi", EXIT_0)]),
    "auditor": ("attacks/attack_auditor.py", [
        Row("RolledBack.test_verify_notices_a_shorter_log", "VERIFY_SHORTER", "self.verify(5)", EXIT_0),
        Row("RolledBack.test_verify_notices_a_rewritten_log", "VERIFY_REWRITTEN", "self.verify(5)", EXIT_0),
        Row("RolledBack.test_the_feed", "FOLLOW_POSITION", "self.follow(5)", EXIT_0)]),
    "audit_rules": ("integration/audit/follow_rules_test.py", [
        Row("Rules.step_2", "FOLLOW_MISSED", '[-1]["combined"]', "False is not true")]),
    "boot_program": ("integration/evidence/boot_program_test.py", [
        Row("BootProgram.step_1", "BOOT_REGISTER", 'self.assertFalse(self.opens("shop/db"))', "True is not false")]),
    "builds": ("integration/signed_builds/tpm_test.py", [
        Row("Tpm.step_2", "BUILD_THRESHOLD", 'self.refused("too few', OPENED),
        Row("Tpm.step_3", "BUILD_LEAST_VERSION", 'self.refused("below', OPENED),
        Row("Tpm.step_3", "REVOKED_BUILD", "wording.BUILD_REVOKED", OPENED)]),
    "changes": ("attacks/attack_changes.py", [
        Row("Changes.test_cancellations", "CHANGE_CANCELLER", "self.w.owner_role", "'cancelled' != 'waiting'"),
        Row("Changes.test_the_policy_role_alone", "SHOWS_WHOLE_POLICY", 'self.assertIn("in full", shown)', "not found in"),
        Row("Changes.test_a_lifted_halt", "CHANGE_ONLY_LIFTS", "wording.LIFT_ONLY", EXIT_0)]),
    "coordination": ("attacks/attack_coordination.py", [
        Row("Coordination.test_of_simultaneous_requests", "RESERVED_ONCE", '["stale"] * 5', r"\['ok', 'ok', 'ok', 'ok', 'ok', 'ok'\]"),
        Row("Coordination.test_one_process_has_the_lease", "LEASE_HELD", '("busy", "one")', r"\('ok', 'two'\)")]),
    "coverage": ("integration/audit/coverage_test.py", [
        Row("Missing.test_a_node_lacks_the_removed_log", "MISSING_LOG", '"report", code=4', EXIT_0),
        Row("Missing.test_the_period_of_a_lost_log", "LOST_LOG_NAMED", '"--since", moment(TIMES', EXIT_0)]),
    "evidence": ("integration/evidence/pitfalls_test.py", [
        Row("Snp.test_the_measurement_does_not_cover", "EVIDENCE_CAVEATS", 'self.gives(reason, policy=""', "^'ok' != 'debug'"),
        Row("Snp.test_rollback_below_the_floor_entrysign", "CLAIM_RULES", 'self.gives("tcb"', "^'ok' != 'tcb'")]),
    "forms": ("attacks/attack_forms.py", [
        Row("Forms.step_1", "SSHSIG_FORMS", '["signature"] * 2', r"\['ok', 'ok'\] != "),
        Row("Forms.step_2"),
        Row("Forms.step_3", "FIDO2_PRESENCE", "self.assert_refused(", STORED),
        Row("Forms.step_4", "SSHSIG_NAMESPACE", "self.assert_refused(", STORED),
        Row("Forms.step_5", "FIDO2_APPLICATION", "self.assert_refused(", STORED),
        Row("Forms.step_6", "SSHSIG_MESSAGE", "self.assert_refused(", STORED),
        Row("Forms.step_9", "HARDWARE_SUCCESSOR", "Still to sign: dave", "is applied"),
        Row("Forms.step_7", "FORMS_COUNT", "line.publish(alone)", r"\['ok'\] != \['threshold'\]"),
        Row("Forms.step_a", "SSHSIG_STATUS", "key, card))", r"\['ok'\] != \['threshold'\]")]),
    "older": ("attacks/attack_older.py", [
        Row("Older.test_a_workload_that_is_too_old_gets_nothing", "OLDER_WORKLOAD", "self.answers(level, node)", "'GetDocuments': 'Documents'"),
        Row("Older.test_a_command", "OLDER_PEER", "self.log_in(PEER - 1)", "'LoggedIn' != 'version'"),
        Row("Older.test_a_node_gets_no_documents", "OLDER_PEER", "self.fetch(PEER - 1)", "'Documents' != 'version'"),
        Row("Older.test_a_node_gets_no_gossip", "OLDER_PEER", "self.is_greeted(PEER - 1)", "True is not false")]),
    "holders": ("attacks/attack_holders.py", [
        Row("Holders.step_1", "ROW_COMMITMENTS", "OPENINGS)", r"\('pay/key', 'web-9'\)"),
        Row("Holders.step_2", "READER_NEXT_HOLDER", "OPENINGS)", r"\[\('\?', '\?'\), \('\?', '\?'\)\] !="),
        Row("Holders.step_4", "READER_LONGEST", "OPENINGS)", r"\[\] != "),
        Row("Holders.step_5", "OWNER_FILTER_COPIES", "[name])", r"\['pay/key', 'shop/db'\] != "),
        Row("Holders.step_7", "COPIES_ERASED", "(0, 0), erased.err", r"\(0, 2\) != ")]),
    "subjects": ("attacks/attack_subjects.py", [
        Row("Subjects.step_2"),
        Row("Subjects.step_3", "READER_SECOND_OPINION", "subject, code=5", EXIT_0)]),
    "rules": ("attacks/attack_rules.py", [
        Row("Rules.step_1", "RULES_STATEMENTS", "len(hidden), 1", "0 != 1")]),
    "serial": ("integration/attesters/enrol_test.py", [
        Row("Enrol.test_certificates_as_vendors", "PADDED_SERIAL", "self.file(forged)", "0")]),
    "shared_key": ("integration/joining/keys_test.py", [
        Row("Keys.step_1c", "SHARED_KEY", 'self.get("web-1", code=2)', EXIT_0)]),
    "fleet": ("integration/devices/fleet_test.py", [
        Row("Fleet.step_2"),
        Row("Fleet.step_4", "MACHINE_DIGITS", 'grants[-1]["subject"]', "not found in 'web-1'"),
        Row("Fleet.step_7", "REVOKED_MACHINE", 'self.refusal("vm-1")', EXIT_0),
        Row("Fleet.step_9", "REVOKED_MACHINE", 'self.refusal("web-1"', EXIT_0),
        Row("Fleet.step_9", "RENAMED_MACHINE", 'self.refusal("vm-1")', EXIT_0),
        Row("Fleet.step_8", "REVOKED_MACHINE", 'self.refusal("vm-2"', EXIT_0),
        Row("Fleet.step_a", "MACHINE_COMPACTED", '"compacted").read_text()', "not found in"),
        Row("Fleet.step_c", "FLEET_MIXED", "conditions.append(", EXIT_0),
        Row("Fleet.step_d", "FLEET_LAST_KEY", '.pop("ak_roots")', EXIT_0),
        Row("Fleet.step_e", "FLEET_CLOUD_ROOT", "ANYBODY in", "False is not true"),
        Row("Fitted.step_1", "FLEET_OLD_POLICY", "secret=name) for name", EXIT_0)]),
    "hsm": ("integration/key_attestation/offline_test.py", [
        Row("Offline.test_the_signers_cannot_lend", "ATTESTED_KEYS", "moved, code=5", EXIT_0)]),
    "claim": ("integration/names/claim_test.py", [
        Row("Claim.test_an_unsigned_claim", "PREFIX_SIGNED", '"db/new", "--json"', "you have not signed version 1 of policy planted")]),
    "consent": ("integration/names/fitted_test.py", [
        Row("Consent.test_an_unsigned_fitted_policy", "PREFIX_SIGNED,OWNERS_CONSENT", "self.assert_stays(", "'resealed' != 'failed'")]),
    "in_force": ("integration/changes/in_force_test.py", [
        Row("InForce.step_2", "SHOWS_IN_FORCE", "HEADING in from_file", "False != True")]),
    "inherit": ("integration/teams/inherit_test.py", [
        Row("Inheritance.test_a_holder_inherits_no_policy", "WRITERS_CHOICE", 'self.assert_refused("shop/stripe"', EXIT_0)]),
    "readers": ("integration/changes/readers_test.py", [
        Row("Readers.step_1", "GUARD_READERS", "of frank closes", "is not in secrets"),
        Row("Readers.step_2", "REMOVAL_WAITS", 'change["outages"], 0', "1 != 0"),
        Row("Readers.step_4", "PUT_TAKES_READERS", 'stdin=b"moved=other"', EXIT_0)]),
    "joining": ("attacks/attack_joining.py", [
        Row("Joining.test_only_the_body_with_the_fingerprint", "JOIN_REQUEST_HASH", "fingerprint(unposted)", EXIT_0)]),
    "jwt": ("integration/jwt/verify_test.py", [
        Row("Tokens.test_forged_tokens", "JWT_SIGNATURE", "self.assertRegex(said(", r"'\^signature' not found in 'ok"),
        Row("Tokens.test_where_the_binding_counts", "JWT_ONE_AUDIENCE", "self.assertRegex(said(", r"'\^nonce' not found in 'ok")]),
    "liars": ("integration/walk/lying_nodes_test.py", [
        Row("Liars.test_wrong_tags_from", "OTHER_ROUTE", 'n4="LIE_TAGS"', r"\(5, ''\) != ")]),
    "question": ("integration/approvals/question_test.py", [
        Row("Answers.test_a_yes_just_after", "ANSWER_NEEDS_ID", '"y\\n", second.id', APPROVED),
        Row("Answers.test_a_request_is_announced", "ANSWER_NEEDS_ID", '"y\\n", first.id', APPROVED),
        Row("Answers.test_input_that", "ANSWER_TYPED_AHEAD", '"maybe', APPROVED),
        Row("Answers.test_an_id_that", "ANSWER_ID_DISTINCT", "first.id[:4] +", APPROVED),
        Row("Refusals.test_an_approver_of", "REFUSAL_OF_POLICY", "self.ask())", r"\['erin'\] != \[\]"),
        Row("Refusals.test_revoked_approver", "REFUSAL_REVOKED", "refusers(workload), []", APPROVED)]),
    "links": ("integration/approvals/links_test.py", [
        Row("Approvals.test_link_ends_with_its_approval", "LINK_EXPIRY", "short.stage(2)", r"\['Release', 'Release'\] !="),
        Row("Approvals.test_revoked_approver_after_the_challenge", "LINK_APPROVERS", "--revoke-approver", "'Release' != 'approvals'")]),
    "names": ("integration/names/substitution_test.py", [
        Row("Substitution.test_another_secret", "SECRET_ID", '"shop/nothing"', r"\(0, 'shop/api 1'\) !="),
        Row("Substitution.test_another_version_than", "SECRET_VERSION_ASKED", '"shop/db 2"', r"\(0, 'shop/db 3'\) !="),
        Row("Substitution.test_a_withdrawn_version", "STATUS_WITHDRAWAL", '"--version", "1"', r"\(0, 'shop/rotated 1'\) !=")]),
    "own_secrets": ("integration/jwt/own_secrets_test.py", [
        Row("OwnSecrets.test_enrolled_workloads", "OWN_NAME", "shop/device-10/db {config}", "shop/device-10/db")]),
    "owner": ("integration/chains/owner_test.py", [
        Row("BoundShares.test_an_edited_envelope", "TEMPLATE_BOUND", 'self.assertEqual(done.out, "")', "'open sesame' != ''")]),
    "parsers": ("attacks/attack_parsers.py", [
        Row("Parsers.test_1", "STRANGER_UNREAD", 'self.assertEqual(answer, "tls")', "'decoded' != 'tls'"),
        Row("Parsers.test_3", "CHAIN_TYPE_FIRST", '"readers of a Begin"', "'roster_schema'"),
        Row("Parsers.test_4", "GUEST_OFFER", '"parsers of a guest"', "'record_schema'"),
        Row("Parsers.test_5", "EARLY_REFUSAL", '"verifiers"', "'jwt_verifier'"),
        Row("Parsers.test_6", "OFFER_RATE", '"large offers"', "12 not less than 12"),
        Row("Parsers.test_7", "SIGNATURE_FIRST", '"readers of forged documents"', "'envelope_schema'")]),
    "old_lift": ("attacks/attack_old_lift.py", [
        Row("OldLift.test_after_the_standby", "OLD_BASELINE", "self.assert_still_revoked(", NOT_REVOKED),
        Row("OldLift.test_after_a_restart", "LOST_STATUS", "self.assert_still_revoked(", NOT_REVOKED),
        Row("OldLift.test_through_an_expired", "EXPIRED_FOLLOWS", "self.assert_still_revoked(", NOT_REVOKED),
        Row("OldLift.test_a_new_key", "OLD_NUMBERING", "self.assert_still_revoked(lift, keys", NOT_REVOKED)]),
    "payloads": ("attacks/attack_payloads.py", [
        Row("Payloads.test_only_owners_upload", "GUEST_PAYLOAD", 'guest.ask("PayloadGet"', r"\['Payload', 'Payload'\] !=")]),
    "replaced": ("integration/remote/replaced_test.py", [
        Row("Replaced.step_b", "CARRIED_OVER", "self.assertIn(kept, status)", "'web-1' not found"),
        Row("Replaced.step_c", "SETTLED_STATUS", 'self.assertNotIn("web-1", status)', "unexpectedly found")]),
    "records": ("attacks/attack_records.py", [
        Row("Records.test_forged_records", "RECORD_QUORUM", "repair.attach(plain, record)", r"\['ok'\] != \['proof'\]"),
        Row("Records.test_forged_records", "RECORD_PROOFS", "repair.attach(plain, record)", r"\['ok'\] != \['proof'\]")]),
    "recovery": ("integration/recovery/commands_test.py", [
        Row("Recovery.test_a_request_with_another_key", "RECOVERY_REQUEST", "thief, self.text", EXIT_0)]),
    "removals": ("integration/names/records_test.py", [
        Row("Records.test_a_removed_envelope", "REMOVED_VERSION", 'assertIn("denial"', "'denial' not found"),
        Row("Records.test_the_thief_of_the_key", "DESTROY_NEEDS_ROLE", 'destroy="now"', "^'ok' != 'threshold'")]),
    "repair": ("attacks/attack_repair.py", [
        Row("Repair.test_the_policy_and_its_owner_decide", "REPAIR_ALLOWED", '["forbidden"]', ACCEPTED),
        Row("Repair.test_no_share_leaves", "REPAIR_AGREEMENTS", "[own, own])", ACCEPTED),
        Row("Repair.test_consent_is_needed", "REPAIR_CONSENT", 'replaced="n3"', ACCEPTED),
        Row("Repair.test_withholding_a_record", "REPAIR_TWO_SHARES", "agreed earlier", ACCEPTED)]),
    "repaired": ("integration/walk/repaired_test.py", [
        Row("Repaired.test_the_link_of_a_replaced_member", "REPLACED_MEMBER", 'self.assert_denied("chain"', "Denied not raised")]),
    "reset": ("integration/joining/reset_test.py", [
        Row("Reset.step_4", "FORMER_KEYS", "*words, code=2", EXIT_0)]),
    "revoked": ("integration/devices/revoked_test.py", [
        Row("Revoked.test_connections_that_were_open", "REVOKED_WORKLOAD", '"revoked", node', "1 != 'revoked'"),
        Row("Revoked.test_open_without_state", "REVOKED_WORKLOAD", 'self.is_told("fresh")', OPENED)]),
    "salts": ("integration/audit/secret_test.py", [
        Row("Secret.step_9", "SALTS_ERASED", "(set(), 0)", "shop/db")]),
    "sync": ("attacks/attack_sync.py", [
        Row("Revoked.test_a_revoked_node", "REVOKED_PEER", '"FeedGet"', "'Feed' not found in")]),
    "teams": ("attacks/attack_teams.py", [
        Row("Members.step_2", "OWNER_FILTER", 'self.audited("heidi")', r"\(\['hr/pay', 'shop/db'\], "),
        Row("Members.step_3_", "REMOVED_HOLDER", "line.publish(*self.backdated)", r"\['ok', "),
        Row("Members.step_1", "WRITER_RULES", "line.publish(*refused)", r"\['ok', 'ok', ")]),
    "aside": ("attacks/attack_teams.py", [
        Row("Members.step_3_"),
        Row("Members.step_3a", "ASIDE_AGREE", "assertEqual(agreed", "!= 'this node has not set"),
        Row("Members.step_3a", "ASIDE_KEEP", "assertEqual(kept", "^'' != "),
        Row("Members.step_3b", "ASIDE_LOCAL", "set-aside/v1", "'ok' != 'revoked'")]),
    "views": ("integration/remote/lying_test.py", [
        Row("Lying.test_the_numbers_are_not_used_up", "RESERVE_GAP", '"status", code=4', EXIT_0)]),
    "vouched": ("integration/devices/vouched_test.py", [
        Row("Vouched.step_6", "VOUCHER_COUNT", '"0 vouched', OPENED)]),
}
