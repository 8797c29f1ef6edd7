# Alerts for Enfilade nodes. The annotations say what each means and what to do. They name pages of the manual, which is installed in
# /usr/share/doc/enfilade.
groups:
  - name: enfilade
    rules:
      - alert: EnfiladeNodeDown
        expr: up{job="enfilade"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            Prometheus cannot reach the node. Workloads use the other members of its stages.
          action: >-
            Run `systemctl status enfilade-node` and `journalctl -u enfilade-node -p warning`, and see
            reference/metrics.md#when-a-node-waits-or-exits. If `/livez` answers on the host, the scrape is at fault.
          runbook: reference/metrics.md#when-a-node-waits-or-exits

      - alert: EnfiladeNodeRestarting
        expr: resets(enfilade_uptime_seconds[30m]) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: >-
            The node has started more than three times in 30 minutes.
          action: >-
            Fix the cause that its `stopping:` message names. If `journalctl -k` shows the OOM killer, add memory or lower
            `limits.connections`.
          runbook: reference/metrics.md#when-a-node-waits-or-exits

      - alert: EnfiladeRefusing
        expr: |
          enfilade_ready == 0
          unless ignoring (code) enfilade_refusing{code=~"halted|revoked|token"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready; /readyz gives the reason"
          description: >-
            The node runs, but refuses every workload. A configuration server is also not ready if its store is full, failing or damaged.
          action: >-
            `curl 127.0.0.1:7800/readyz` prints an error and the reason. Look it up in reference/errors.md. Restarting the node does not
            help.
          runbook: reference/errors.md

      - alert: EnfiladeHalted
        expr: enfilade_refusing{code=~"halted|revoked"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $labels.code }}"
          description: >-
            The status has taken the node, the network or every policy out of service.
          action: >-
            Ask the holder of the status key. Lift the halt once its cause is resolved, or stop a revoked node. If nobody intended this,
            treat the status key as stolen. See emergencies.md#revoke-and-halt.
          runbook: emergencies.md#revoke-and-halt

      - alert: EnfiladeTokenDown
        expr: enfilade_token_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use its token"
          description: >-
            tokend is down or the HSM fails, so the node cannot release shares or cosign.
          action: >-
            Read `journalctl -u enfilade-tokend`, and start tokend or reconnect the HSM. After a `CKR_PIN_` error, correct the PIN before
            you restart anything, because failed logins lock the token. See guides/hsms.md#the-pin.
          runbook: guides/hsms.md#the-pin

      - alert: EnfiladeTokenRestarting
        expr: increase(enfilade_token_restarts_total[15m]) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports repeated restarts of its token's {{ $labels.process }} process"
          description: >-
            tokend or its workers have restarted more than five times in 15 minutes. Requests are retried.
          action: >-
            Read `journalctl -u enfilade-tokend`. Check the cable or firewall in front of the HSM, and the module's version.
          runbook: guides/hsms.md#the-pin

      - alert: EnfiladeTokenQueue
        expr: enfilade_token_queue > 32
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} requests waiting for its token"
          description: >-
            More than 32 requests are waiting for the token.
          action: >-
            If the HSM has spare capacity, raise `workers` in `tokend.yaml`. Otherwise add members to the stage.
          runbook: guides/maintenance.md#sizing

      - alert: EnfiladeTpmCheckOff
        expr: enfilade_tpm_check_off == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not enforce tokend's own checks"
          description: >-
            Root has switched them off, so whoever takes over this node's process can use its shares and keys.
          action: >-
            Run `enfilade node tpm-check on` there as root. See guides/maintenance.md#the-tpm-check.
          runbook: guides/maintenance.md#the-tpm-check

      - alert: EnfiladeTpmListStale
        expr: enfilade_tpm_check_list_stale == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot update tokend's list; check whether its disk is full"
          description: >-
            tokend cannot write to its disk, or does not accept the node's documents. Its old list refuses new workloads, and keeps the
            removed ones.
          action: >-
            Make room on the disk, or do what `enfilade network status` says. See guides/maintenance.md#the-tpm-check.
          runbook: guides/maintenance.md#the-tpm-check

      - alert: EnfiladeSlow
        expr: |
          histogram_quantile(0.9, rate(enfilade_phase_seconds_bucket{phase!="attest"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slow in phase {{ $labels.phase }}"
          description: >-
            One visit in ten spends more than a second in one phase.
          action: >-
            Look up what the label `phase` waits for in reference/metrics.md#series. For the CPU, raise `limits.workers`. For the disk, move
            `state` to a faster one.
          runbook: reference/metrics.md#series

      - alert: EnfiladeTurningAway
        expr: |
          rate(enfilade_busy_total[5m]) > 0.1 or rate(enfilade_connections_refused_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects visits or connections because it has reached a limit"
          description: >-
            More than six clients a minute get `busy` or are disconnected.
          action: >-
            `ss -tn sport = :7600` shows who connects. Block unknown clients. If many workloads share one address, raise `limits` in
            `node.yaml`.
          runbook: reference/configuration.md#nodeyaml

      - alert: EnfiladeDenials
        expr: |
          sum without (code) (rate(enfilade_denials_total[5m]))
          > rate(enfilade_releases_total[5m]) / 4
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} denies more than a fifth of its visits"
          description: >-
            More than a fifth of the node's decisions are denials.
          action: >-
            Run `journalctl -u enfilade-node -g decision=deny`, and then `enfilade audit explain` with a denial's id. See
            reference/errors.md for the remedy. If a workload should not be asking, run `enfilade revoke NAME`.
          runbook: reference/errors.md

      - alert: EnfiladeWorkloadRefused
        expr: enfilade_workloads_refused > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses workloads"
          description: >-
            A workload is refused under a policy that names it or that it passed before, has never opened any secret, or is revoked and
            still asks. The alert ends with its next grant, or a day after its last attempt.
          action: >-
            `enfilade network status` names the policy and the cause, and shows auditors and owners the workload. See
            monitoring.md#why-was-it-refused.
          runbook: monitoring.md#why-was-it-refused

      - alert: EnfiladeNotCosigning
        expr: enfilade_cosigning == 0 and enfilade_token_up == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not cosign the logs of other nodes"
          description: >-
            The node's disk or store is nearly full, or its clock is wrong, so it no longer counts as a mirror.
          action: >-
            `enfilade network status` gives the reason. Check the other nodes too, because equal disks fill at the same time. See
            guides/maintenance.md#disk-space.
          runbook: guides/maintenance.md#disk-space

      - alert: EnfiladeNotConfirmed
        expr: enfilade_log_unconfirmed_entries > 0 and enfilade_confirmation_age_seconds > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has log entries that a quorum of mirrors has not confirmed"
          description: >-
            New log entries do not reach a quorum of mirrors, so stages with `audit: confirmed` refuse.
          action: >-
            `enfilade audit status` shows which mirrors are lost. Start them, open the gossip port, and check their tokens, disks and
            clocks. Preserve this node's disk, which may hold the only copy of these entries.
          runbook: reference/logs.md#mirrors

      - alert: EnfiladeMirrorBehind
        expr: |
          enfilade_mirror_lag_entries > ignoring (mirror) group_left
          clamp_min(enfilade_log_entries - enfilade_log_entries offset 5m, 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has log entries that its mirror {{ $labels.mirror }} has not received"
          description: >-
            A mirror lacks entries that are more than five minutes old.
          action: >-
            Start the node in the label `mirror`, or raise its `limits.store_gib` if its store is full. It catches up by itself.
          runbook: reference/logs.md#mirrors

      - alert: EnfiladeNoSpareNode
        expr: |
          enfilade_spare_nodes == 0 and (
            sum without (state) (enfilade_peers{state=~"lost|unseen"}) > 0
            or enfilade_mirrors_cosigning < count without (mirror) (enfilade_mirror_lag_entries))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost a node or a mirror; one more node failure would make a secret unavailable"
          description: >-
            A node is down or does not cosign, and one more failure could make a secret unavailable.
          action: >-
            Postpone all maintenance and bring the node back. If it is lost for good, replace it while the secrets still open. See nodes.md#replace-a-node.
          runbook: nodes.md#replace-a-node

      - alert: EnfiladeTooFewNodes
        expr: enfilade_spare_nodes < 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches too few working nodes for every secret to be opened"
          description: >-
            As this node sees it, a stage or a quorum has too few members.
          action: >-
            Run `enfilade network status` to see whether only this node is isolated. Bring back any missing node, and preserve their tokens,
            because a new node cannot decrypt their shares.
          runbook: emergencies.md#lost-nodes-or-data

      - alert: EnfiladeSecretClosed
        expr: enfilade_secrets_closed > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value }} secrets that cannot be opened"
          description: >-
            The current documents do not let a secret open, even if all nodes are healthy. Usually a policy took effect without the owner's
            signature, collateral or issuer keys have expired, or a member or the last workload was revoked.
          action: >-
            The node logs the secret and the reason with the words "cannot be opened". Do what it says, have the owner sign the policy, put
            the secret again, or withdraw the version if it is outdated.
          runbook: reference/metrics.md#network-status

      - alert: EnfiladeFork
        expr: enfilade_peers{state="frozen"} > 0 or enfilade_refusing{code="equivocation"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} holds proof that a log has forked"
          description: >-
            A node has signed two contradictory logs, because it ran twice or was compromised.
          action: >-
            `enfilade audit evidence --out DIR` names it and saves the proof. Run `enfilade revoke NODE` at once, and see guides/audit.md#forks.
            The alert fires while the forked log is stored, so raise the rule's threshold instead of silencing it.
          runbook: guides/audit.md#forks

      - alert: EnfiladeCopyDamaged
        expr: enfilade_peers{state="damaged"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds an altered copy of a log"
          description: >-
            This node's copy of another log fails verification.
          action: >-
            `enfilade audit verify` names the entry. Check the disk and who could write to it. Once this node's own log is confirmed, stop
            it, move its `state` directory aside, and start it. It fetches all logs again.
          runbook: reference/metrics.md#enfiladecopydamaged

      - alert: EnfiladeStoreFilling
        expr: |
          0.5 < enfilade_store_used_bytes / enfilade_store_limit_bytes < 0.75 and
          predict_linear(enfilade_store_used_bytes[1d], 30 * 86400) > 0.75 * enfilade_store_limit_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} will be three quarters full within 30 days"
          description: >-
            At the last day's rate, the store will be three quarters full within 30 days. Old entries may then be pruned.
          action: >-
            If you need them, raise `limits.store_gib` or export the logs. See guides/maintenance.md#disk-space.
          runbook: guides/maintenance.md#disk-space

      - alert: EnfiladeStoreCannotPrune
        expr: enfilade_store_cannot_prune == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} is half full, and has nothing old enough to prune"
          description: >-
            The store is half full, and next to none of its entries are old enough to prune. It may fill before they are.
          action: >-
            Look for a workload that opens secrets too often, or give the store more space. See guides/maintenance.md#disk-space.
          runbook: guides/maintenance.md#disk-space

      - alert: EnfiladeStoreNearlyFull
        expr: enfilade_store_used_bytes / enfilade_store_limit_bytes > 0.83
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.instance }} is nearly full, and pruning does not help"
          description: >-
            The store is 83 % full. At seven eighths, the node stops mirroring.
          action: >-
            `enfilade network status` says whether the limit is `limits.store_gib` or the disk. Raise it, or shorten `retention_days`. See
            guides/maintenance.md#disk-space.
          runbook: guides/maintenance.md#disk-space

      - alert: EnfiladeNoSigner
        expr: enfilade_signer_active == 0 and max_over_time(enfilade_signer_active[7d]) == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} has lost contact with the signer service
            {{- with printf "time() + enfilade_document_remaining_seconds{type='status',instance=%q}" $labels.instance | query }};
            without a signer, all secrets stop opening at {{ . | first | value | humanizeTimestamp }}{{ end }}
          description: >-
            No status signer is active. If all nodes report this, changes wait, and all secrets close when the status expires. The alert has that time.
          action: >-
            Run `systemctl status enfilade-signer` on its host. Start it there or on another host. Until then, the holder of a status key
            can renew the status with `enfilade document status`.
          runbook: guides/planning.md#the-signer

      - alert: EnfiladeStandbyAbsent
        expr: enfilade_signers_absent > 0 and enfilade_signer_active == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no contact with a standby signer"
          description: >-
            A host has a status key, but its signer service is not connected. Unless another standby runs, all secrets close within days
            if the active signer stops too.
          action: >-
            `enfilade network status` names the host. Run `systemctl status enfilade-signer` there, and start the service. If only some
            nodes report this, check the firewalls between them and that host.
          runbook: guides/planning.md#the-signer

      - alert: EnfiladeChangeWaiting
        expr: enfilade_change_waiting_seconds > 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds a change that has waited for more than a day"
          description: >-
            A change that was planned more than a day ago still waits, usually for a signature or for the repair after a replacement. Nodes
            verify neither changes nor cancellations, so anybody who may propose a change can raise or silence this alert.
          action: >-
            `enfilade change list` says what it waits for. Its signers need the command and the lines from their senders. If nobody wants
            it, and it has not begun, run `enfilade change cancel ID`. For a replacement, see nodes.md#repair-the-shares.
          runbook: changes.md#how-a-change-is-signed

      - alert: EnfiladeRenewSoon
        expr: enfilade_endings{within=~"14d|3d"} > 0 or enfilade_secret_endings > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a document, secret, certificate or collateral to renew ({{ $labels.within }})"
          description: >-
            A document, a certificate, collateral or a set of issuer keys expires within 14 days, or a version of a secret has expired.
          action: >-
            `enfilade network status` names it. For the status, start the signer. For another document, have the holders sign the proposed
            renewal (guides/planning.md#renew-the-documents). Owners renew or remove their own secrets. For collateral, read `journalctl -u enfilade-collateral`. For
            issuer keys (`jwt-`), have their signers run `enfilade issuer publish`.
          runbook: guides/planning.md#renew-the-documents

      - alert: EnfiladeRenewNow
        expr: enfilade_endings{within=~"1d|over"} > 0 unless enfilade_endings == enfilade_secret_endings
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a document, certificate or collateral that expires within a day or has expired"
          description: >-
            Something other than a secret expires within a day or has expired, or collateral or issuer keys are missing. Nothing is released
            without a valid status, root, roster and inventory.
          action: >-
            `enfilade network status` names it, and says how to renew it.
          runbook: guides/planning.md#renew-the-documents

      - alert: EnfiladeNoRecentBackup
        expr: >-
          enfilade_node_info and on (instance) enfilade_keys_backed_up
          unless on (network) (enfilade_node_info and on (instance) enfilade_backup_age_seconds < 86400)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No host of {{ $labels.network }} has backed up the data within a day"
          description: >-
            No node that Prometheus scrapes has completed a backup of the data within a day. A restore would lose everything since the last one.
          action: >-
            Run `systemctl status enfilade-backup.timer` and `journalctl -u enfilade-backup` on the hosts that make it, or enable that timer
            (setup.md#7-schedule-the-backups).
          runbook: setup.md#7-schedule-the-backups

      - alert: EnfiladeBackupDamaged
        expr: enfilade_backup_fault_age_seconds < 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The data backup of {{ $labels.instance }} is damaged or incomplete"
          description: >-
            The last backup of the data on this host could not write or repair a file, or could not confirm that it has the current values.
          action: >-
            `journalctl -u enfilade-backup` names the cause, such as a full disk. Fix it, and run `systemctl start enfilade-backup`.
            `enfilade node backup --check` names the secrets concerned.
          runbook: guides/maintenance.md#what-the-backups-check

      - alert: EnfiladeKeysNotBackedUp
        expr: enfilade_keys_backed_up == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The present keys of {{ $labels.instance }} have no recorded backup"
          description: >-
            The node has no backup of its keys that is known to be off the host, or its keys or its PIN have changed since the last one.
          action: >-
            Back up the keys of that host to another place (nodes.md#back-up).
          runbook: nodes.md#back-up

      - alert: EnfiladeDocumentsLeftOut
        expr: enfilade_documents_left_out > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has skipped documents that it could not accept"
          description: >-
            The node could not load a document, which may contain a revocation, and serves without it.
          action: >-
            `enfilade network status` names the file and the reason. Replace or remove it, and run `systemctl reload enfilade-node`.
          runbook: reference/documents.md#the-documents-directory
