# Prometheus alerts for Brigade; docs/on-call.md and docs/reference/monitoring.md say what to do about each. The scrape job has "brigade" in its name.
# Nodes belong to one cluster when their labels job, namespace, service and cluster are the same.
# The regions of a cluster may also differ in those labels, or have a Prometheus each.
# Prometheus scrapes once a minute by default, so a rate needs a range of 3m. A longer `for` keeps one event from firing it.
# A guest pages nobody, since its clients fall back to the storage nodes. Two alerts count the guests in trouble.
groups:
  - name: brigade
    rules:
      - alert: BrigadeNodeDown
        expr: up{job=~".*brigade.*"} == 0 unless last_over_time(brigade_guest[2d]) == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      # Discovery gives Prometheus no target for a pod that is gone, and so no `up` of 0.
      - alert: BrigadeClusterGone
        expr: >-
          group by (job, namespace, service, cluster) (last_over_time(up{job=~".*brigade.*"}[1d]) unless last_over_time(brigade_guest[2d]) == 1)
          unless group by (job, namespace, service, cluster) (up{job=~".*brigade.*"} unless last_over_time(brigade_guest[2d]) == 1)
        for: 2m
        labels: {severity: page}
        annotations: {summary: "Prometheus finds no node of {{ $labels.job }} any more"}
      - alert: BrigadeVoterMissing
        expr: max by (job, namespace, service, cluster) (brigade_voters_missing) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "a voter is stopped or dead: brigade status names it"}
      - alert: BrigadeNotReady
        expr: brigade_ready == 0 unless brigade_guest == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is not ready: /readyz says why"}
      - alert: BrigadeGuestsNotReady
        expr: count by (job, namespace, service, cluster) (max_over_time(brigade_ready[3m]) == 0 and brigade_guest == 1 and brigade_ready offset 3m)
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} guests cannot decide: their logs say why"}
      - alert: BrigadeGuestsInTrouble
        expr: max by (job, namespace, service, cluster, trouble) (brigade_guests_troubled) > 0
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} guests report {{ $labels.trouble }}: brigade status names them"}
      # A member without votes endangers no shard.
      - alert: BrigadeMembersLost
        expr: >-
          sum without (state) (brigade_gossip_members{state=~"suspect|dead"}) > 0
          unless brigade_voters_missing == 0
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot reach {{ $value }} members"}
      - alert: BrigadeNoLeader
        expr: >-
          max by (job, namespace, service, cluster, shard) (brigade_raft_leader) == 0
          unless max by (job, namespace, service, cluster, shard) (brigade_raft_has_leader) == 1
        for: 30s
        labels: {severity: page}
        annotations: {summary: "shard {{ $labels.shard }} has no leader"}
      - alert: BrigadeCopyBroken
        expr: brigade_raft_copy_broken > 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}'s replica of shard {{ $labels.shard }} has halted or diverged: brigade shards says why"}
      - alert: BrigadeStoreBehind
        expr: brigade_raft_commit_index - brigade_raft_applied_index > 1000
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} entries behind in shard {{ $labels.shard }}"}
      - alert: BrigadeNoRights
        expr: >-
          sum by (job, namespace, service, cluster, limit) (rate(brigade_decisions_total{result=~"no_rights|uncertain|overloaded"}[3m])
            unless on (job, namespace, service, cluster, instance) last_over_time(brigade_guest[3m]) == 1) > 0
        for: 4m
        labels: {severity: page}
        annotations: {summary: "requests for limit {{ $labels.limit }} get no decision"}
      - alert: BrigadeTokensRejected
        expr: sum without (door, reason) (rate(brigade_auth_failures_total[3m])) > 0
        for: 4m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} rejects access tokens: clients that fail open then limit nothing"}
      - alert: BrigadeUnknownLimit
        expr: sum by (job, namespace, service, cluster) (rate(brigade_decisions_total{result="unknown_limit"}[3m])) > 0
        for: 4m
        labels: {severity: ticket}
        annotations: {summary: "clients ask for a limit that does not exist: those that fail open then limit nothing"}
      - alert: BrigadeChecksUndecided
        expr: rate(brigade_checks_undecided_total[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} gives proxies no decision: they let everybody through"}
      - alert: BrigadeTooManyKeys
        expr: sum by (job, namespace, service, cluster, limit) (rate(brigade_decisions_total{result="too_many_keys"}[5m])) > 0
        labels: {severity: ticket}
        annotations: {summary: "limit {{ $labels.limit }} is at its max_keys"}
      - record: door:decision_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, namespace, service, cluster, door, le) (rate(brigade_decision_seconds_bucket[5m])))
      # Between regions a decision may take three round trips of 250 ms. That is in the bucket which ends at 1.07 s.
      - alert: BrigadeSlowDecisions
        expr: >-
          door:decision_seconds:p99_5m > 1.1
          or (door:decision_seconds:p99_5m > 0.1 unless on (job, namespace, service, cluster) brigade_regions > 1)
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "1 % of decisions on the {{ $labels.door }} port take longer than {{ $value }} s"}
      - alert: BrigadeManyRefusals
        expr: >-
          sum by (job, namespace, service, cluster, limit) (rate(brigade_decisions_total{result="refused"}[5m]))
          / sum by (job, namespace, service, cluster, limit) (rate(brigade_decisions_total[5m])) > 0.5
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "limit {{ $labels.limit }} refuses {{ $value | humanizePercentage }}"}
      - record: limit:tokens_asked:rate15m
        expr: sum by (job, namespace, service, cluster, limit) (rate(brigade_tokens_total[15m]))
      - record: limit:tokens_asked:rise3h
        expr: max_over_time(limit:tokens_asked:rate15m[3h]) - limit:tokens_asked:rate15m offset 3h
      # The median rise in the three hours from this time of day, over the last seven days.
      - record: limit:tokens_asked:usual_rise3h
        expr: >-
          quantile without (day) (0.5,
            label_replace(limit:tokens_asked:rise3h offset 21h, "day", "1", "", "")
            or label_replace(limit:tokens_asked:rise3h offset 45h, "day", "2", "", "")
            or label_replace(limit:tokens_asked:rise3h offset 69h, "day", "3", "", "")
            or label_replace(limit:tokens_asked:rise3h offset 93h, "day", "4", "", "")
            or label_replace(limit:tokens_asked:rise3h offset 117h, "day", "5", "", "")
            or label_replace(limit:tokens_asked:rise3h offset 141h, "day", "6", "", "")
            or label_replace(limit:tokens_asked:rise3h offset 165h, "day", "7", "", ""))
      - alert: BrigadeLimitSoonReached
        expr: >-
          limit:tokens_asked:rate15m < max by (job, namespace, service, cluster, limit) (brigade_limit_total_rate)
          and limit:tokens_asked:rate15m + limit:tokens_asked:usual_rise3h
          >= max by (job, namespace, service, cluster, limit) (brigade_limit_total_rate)
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "limit {{ $labels.limit }} will probably be reached within three hours"}
      - alert: BrigadeLimitAtFloor
        expr: >-
          max by (job, namespace, service, cluster, limit) (max_over_time(brigade_adapt_at_floor[2m])) > 0
          and sum by (job, namespace, service, cluster, limit) (rate(brigade_decisions_total{result="refused"}[5m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "limit {{ $labels.limit }} is at its floor and refuses requests"}
      - alert: BrigadeServerThrottled
        expr: max_over_time(brigade_ceiling_rate[2m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "the server of {{ $labels.instance }} stays busy, so that node throttles limit {{ $labels.limit }}"}
      - alert: BrigadePoolFull
        expr: rate(brigade_gate_checkouts_total{event="refused"}[2m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "the pool {{ $labels.gate }} at the server of {{ $labels.instance }} stays full, so its gate refuses requests"}
      - alert: BrigadeNoOutcomes
        expr: >-
          sum by (job, namespace, service, cluster, limit) (rate(brigade_decisions_total{result="admitted"}[5m])) > 0
          and max by (job, namespace, service, cluster, limit) (brigade_adapt_at_floor)
          unless min by (job, namespace, service, cluster, limit) (brigade_adapt_outcome_age_seconds) < 600
          unless max by (job, namespace, service, cluster, limit) (brigade_watch_nodes)
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "limit {{ $labels.limit }} admits requests but gets no outcomes, so it cannot adapt"}
      - alert: BrigadeSlotsExpire
        expr: >-
          sum by (job, namespace, service, cluster, limit) (rate(brigade_slots_total{event="expired"}[5m]))
          / sum by (job, namespace, service, cluster, limit) (rate(brigade_slots_total{event="taken"}[5m])) > 0.01
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value | humanizePercentage }} of the slots of limit {{ $labels.limit }} are never settled"}
      - alert: BrigadeWatchMissing
        expr: max by (job, namespace, service, cluster, limit) (max_over_time(brigade_watch_nodes[2m])) == 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "no node finds the service that limit {{ $labels.limit }} watches"}
      - alert: BrigadePeersUnreachable
        expr: >-
          sum without (reason) (rate(brigade_peer_frames_dropped_total[5m])) > 1
          unless sum without (state) (brigade_gossip_members{state=~"suspect|dead"}) > 0
          unless brigade_guest == 1
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} drops messages to peers"}
      - alert: BrigadeStrangers
        expr: >-
          increase(brigade_peer_malformed_total[10m])
          + increase(brigade_gossip_datagrams_refused_total[10m]) > 100
        labels: {severity: ticket}
        annotations: {summary: "something that is not a member sends traffic to the peer port of {{ $labels.instance }}"}
      - alert: BrigadeFileNotRead
        expr: brigade_secrets_reload_failed == 1
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot reload its {{ $labels.file }} file"}
      - alert: BrigadeCertificateEnds
        expr: brigade_tls_certificate_expires_seconds < 14 * 86400
        labels: {severity: ticket}
        annotations: {summary: "the TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"}
      - alert: BrigadeNodesInTheClear
        expr: brigade_peer_plain_connections > 0
        for: 1h
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has keys, but {{ $value }} of its peer connections are plaintext"}
      - alert: BrigadeNodeSlow
        expr: brigade_gossip_health > 2 unless brigade_guest == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} misses its own deadlines"}
      - alert: BrigadePressed
        expr: brigade_load_pressed == 1 unless brigade_guest == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is short of CPU, memory, network or time"}
      - alert: BrigadeOverloaded
        expr: brigade_overloaded == 1 unless brigade_guest == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} gets more requests than it can decide"}
      - alert: BrigadeSlowDisk
        expr: brigade_disk_sync_seconds > 0.05 unless brigade_guest == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its disk"}
      - alert: BrigadeVolumeFills
        expr: brigade_volume_bytes{kind="free"} / ignoring (kind) brigade_volume_bytes{kind="size"} < 0.25 unless brigade_guest == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "only {{ $value | humanizePercentage }} of the data volume of {{ $labels.instance }} is free"}
      - alert: BrigadeClockOffset
        expr: abs(brigade_clock_offset_seconds) > 1 unless brigade_guest == 1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "the clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"}
      - alert: BrigadeConnections
        expr: brigade_door_connections > 9000
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has {{ $value }} connections on its {{ $labels.door }} port"}
