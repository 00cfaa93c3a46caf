# Alerts of scomconnector for Prometheus. Scrape every node, the witness too, as one job per cluster:
#
#   scrape_configs:
#     - job_name: scomconnector
#       scheme: https
#       tls_config: {ca_file: cluster-ca.crt}
#       authorization: {credentials_file: read-token}
#       static_configs: [{targets: ["scomc1:8085", "scomc2:8085", "scomw:8085"]}]
#
# The job may have another name: nodes are recognised by their metrics of the last week, and otherwise by a job name that begins with
# scomconnector.
#
# Each alert has its steps in docs/alerts.md.
# critical: SCOM's alerts wake nobody, so page somebody by another route. warning: fix it in working hours.
# Only ScomconnectorNotDelivering is critical, so that one outage pages once.
groups:
  - name: scomconnector
    rules:
      - record: job:scomconnector:outage
        # Exists while no node of the job reports delivery, whatever the cause. One delivering leader is enough: a former leader may be
        # cut off beside it. Other nodes repeat their leader's verdict, and count only if no leader can be scraped.
        # A job that only has the name counts while all its targets are down: it may scrape something else.
        expr: |
          group by (job) (
            scomconnector_verdict
              or up and on (job, instance) last_over_time(scomconnector_build_info[7d])
              or max by (job) (up{job=~"scomconnector.*"}) == 0
          )
            unless on (job) (
              scomconnector_verdict{level="stopped"} == 0 and on (job, instance) scomconnector_is_leader == 1
            )
            unless on (job) (
              scomconnector_verdict{level="stopped"} == 0
                and on (job, instance) scomconnector_has_leader == 1
                unless on (job) scomconnector_is_leader == 1
            )

      - alert: ScomconnectorNotDelivering
        # A new leader can report delivery until it finds the fault again, which would restart a "for". So the rule fires once an outage
        # has filled five of the last six minutes (20 steps of 15 s), and resolves after five minutes without an outage.
        # The extra second gives Prometheus 2 and 3 the same result.
        # If you change OutageAlertAfter, set the 20 to four times its minutes, and the 6m to one minute more than it.
        expr: |
          (job:scomconnector:outage and on (job) count_over_time(job:scomconnector:outage[6m:15s]) >= 20)
            or on (job) (
              group by (job) (ALERTS{alertname="ScomconnectorNotDelivering", alertstate="firing"})
                and on (job) count_over_time(job:scomconnector:outage[5m1s])
            )
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }}: alerts are not reaching the people on call"
          description: "For five minutes, a destination which pages people has got no alerts, or no destination has. The Overview page of any node shows the cause and what to do; if no page opens, start the service on each machine. Nothing is lost: SCOM keeps the alerts, and they are sent once the cause is fixed. This alert resolves five minutes later."
          runbook_url: "docs/alerts.md#scomconnectornotdelivering"

      - alert: ScomconnectorNoLeader
        # Names a cause of ScomconnectorNotDelivering.
        # Where only the leader cannot be scraped the other nodes still have it: then ScomconnectorDown is enough.
        expr: |
          sum by (job) (scomconnector_is_leader) == 0
            and on (job) max by (job) (scomconnector_verdict{level="stopped"} unless on (job, instance) scomconnector_has_leader == 1) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: no leader, so alerts are not being delivered"
          description: "There is no majority, or none of the reachable nodes can become the leader. Start the nodes that are down and repair the network between them (port 8086). If a machine will stay down, run scomconnector takeover on the remaining node, or use its page /maintenance."
          runbook_url: "docs/alerts.md#scomconnectornoleader"

      - alert: ScomconnectorTwoLeaders
        expr: sum by (job) (scomconnector_is_leader) > 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} nodes are leaders, and alerts are sent twice"
          description: "The nodes cannot reach each other, and one has taken over while the other still delivers. Repair the network between them (ports 8085 and 8086): one then steps down automatically. If that takes long, stop one of them. A witness prevents this."
          runbook_url: "docs/alerts.md#scomconnectortwoleaders"

      - alert: ScomconnectorLeaderFlapping
        # Planned failovers count too: restarting every node once causes up to four changes, and a node's start counts as one.
        expr: max by (job) (increase(scomconnector_leader_changes_total[15m])) > 6
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: the leader keeps changing"
          description: "Each failover delays alerts and may repeat a batch. The Cluster page lists the failovers with their reasons. Usually a machine is too busy for the cluster's timing: set Timing to relaxed, or with etcd raise Etcd.TTLSeconds, node by node."
          runbook_url: "docs/alerts.md#scomconnectorleaderflapping"

      - alert: ScomconnectorAllDown
        # Names a cause of ScomconnectorNotDelivering.
        expr: max by (job) (up{job=~"scomconnector.*"} or up and on (job, instance) last_over_time(scomconnector_build_info[7d])) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: all nodes are unreachable, so alerts are probably not being delivered"
          description: "All nodes are stopped, their machines are down, or Prometheus cannot reach port 8085 on any of them. Open the status page of any node; if none responds, start the service on each machine. Nothing is lost: SCOM keeps the alerts."
          runbook_url: "docs/alerts.md#scomconnectoralldown"

      - alert: ScomconnectorDown
        # The other nodes say that it is in maintenance, since it may stop before the next scrape. That excuses it for a day.
        expr: |
          (up{job=~"scomconnector.*"} or up and on (job, instance) last_over_time(scomconnector_build_info[7d])) == 0
            unless on (job, instance) (
              last_over_time(scomconnector_maintenance{self="true"}[1d]) and on (job, member) scomconnector_maintenance == 1
            )
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is unreachable from Prometheus"
          description: "The node is stopped, its machine is down, or port 8085 is closed to Prometheus. Check the service on the machine, then the end of its log. Another node continues, if there is one: see whether ScomconnectorNoLeader or ScomconnectorAllDown fires too."
          runbook_url: "docs/alerts.md#scomconnectordown"

      - alert: ScomconnectorNoRedundancy
        # Members in maintenance do not count.
        expr: |
          (
              count by (job, instance) (
                scomconnector_peer_last_contact_seconds unless (scomconnector_peer_last_contact_seconds <= 30)
                  unless on (job, instance, peer) label_replace(scomconnector_maintenance == 1, "peer", "$1", "member", "(.+)")
              ) > 0
            or
              scomconnector_voters < on (job, instance) (1 + count by (job, instance) (
                scomconnector_peer_last_contact_seconds
                  unless on (job, instance, peer) label_replace(scomconnector_maintenance == 1, "peer", "$1", "member", "(.+)")
              ))
          )
          and on (job, instance) (scomconnector_is_leader == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: a node is missing, and the next failure may stop delivery"
          description: "The leader {{ $labels.instance }} delivers, but has lost a member or waits for it to catch up; its Cluster page shows which. Start that node, or repair the network between them. If the node is permanently lost, replace it with scomconnector members add, or remove it with members remove."
          runbook_url: "docs/alerts.md#scomconnectornoredundancy"

      - alert: ScomconnectorDegraded
        # Up to ten red minutes after amber count too, or each red moment would restart the quarter of an hour.
        expr: |
          max by (job, instance) (scomconnector_verdict{level=~"degraded|stopped"}) == 1
            and max by (job, instance) (max_over_time(scomconnector_verdict{level="degraded"}[10m])) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is degraded"
          description: "Delivery continues. That node's Overview page shows the cause and what to do: for example, one of several servers is down, alerts were rejected, or a member is unreachable."
          runbook_url: "docs/alerts.md#scomconnectordegraded"

      - alert: ScomconnectorDestinationAway
        # Names the destination. If it pages people, ScomconnectorNotDelivering fires too.
        expr: |
          sum by (job, destination) (increase(scomconnector_publish_total{outcome!="accepted"}[15m])) > 0
            unless on (job, destination) sum by (job, destination) (increase(scomconnector_publish_total{outcome="accepted"}[15m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: destination {{ $labels.destination }} is down"
          description: "It has a backlog, and has accepted nothing for 15 minutes. The Destinations page shows the cause and what to do. Nothing is lost: the backlog is sent when it recovers. Other destinations are not affected."
          runbook_url: "docs/alerts.md#scomconnectordestinationaway"

      - alert: ScomconnectorDeliveryLag
        # In two half hours running: one that an outage has kept back comes late only once. Where alerts are rare, most minutes have none.
        expr: |
          histogram_quantile(0.95, sum by (job, le) (rate(scomconnector_delivery_lag_seconds_bucket[30m]))) > 60
            and histogram_quantile(0.95, sum by (job, le) (rate(scomconnector_delivery_lag_seconds_bucket[30m] offset 30m))) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: alerts are delivered late"
          description: "5 % of alerts took longer than {{ $value | humanizeDuration }} from their change in SCOM to their delivery. After an outage this is the backlog, and clears by itself. Otherwise compare poll_duration_seconds (is SCOM's console slow?) with publish_duration_seconds (is the destination slow?)."
          runbook_url: "docs/alerts.md#scomconnectordeliverylag"

      - alert: ScomconnectorLateness
        # Prometheus 3 stores the label as 45.0.
        expr: |
          sum by (job) (increase(scomconnector_lateness_seconds_count[1h]))
            - sum by (job) (increase(scomconnector_lateness_seconds_bucket{le=~"45|45[.]0"}[1h])) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: SCOM shows changes long after their timestamp"
          description: "Changes were first shown more than 45 s after their lastModified, half of what OverlapSeconds and SettleSeconds together allow for; beyond it they are only found by the next reconcile. Compare the clocks of SCOM's management servers and database; if they agree, raise OverlapSeconds, and the 45 in this rule to half of OverlapSeconds and SettleSeconds together (the metric has 45, 60, 90, 120, 300 and 900)."
          runbook_url: "docs/alerts.md#scomconnectorlateness"

      - alert: ScomconnectorNoEvents
        # Only where events are polled: without that nothing is counted.
        expr: |
          sum by (job) (increase(scomconnector_poll_total{stream="events",outcome!="ok"}[30m])) > 0
            unless on (job) sum by (job) (increase(scomconnector_poll_total{stream="events",outcome="ok"}[30m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: SCOM's events are not read"
          description: "No query for events has succeeded for 30 minutes. Alerts are not affected. The Overview page shows the cause and what to do: usually the SDK gateway or SCOM's SDK is unreachable, or the server in use is a web console, which has no events. The events are sent once queries succeed, if SCOM still has them (7 days by default)."
          runbook_url: "docs/alerts.md#scomconnectornoevents"

      - alert: ScomconnectorParked
        expr: max by (job) (scomconnector_parked) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} alerts or close requests were rejected and are parked"
          description: "scomconnector parked list shows each entry and why it was rejected. Fix the cause, for example in Mapping, then run parked retry. To drop an entry, run parked remove."
          runbook_url: "docs/alerts.md#scomconnectorparked"

      - alert: ScomconnectorOutboxOld
        expr: max by (job) (time() - (scomconnector_outbox_oldest_timestamp_seconds > 0)) > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: a close request has waited for SCOM for {{ $value | humanizeDuration }}"
          description: "An alert that was closed at a destination is still open in SCOM. scomconnector outbox shows why: usually the SCOM server is unreachable, or the account has no permission to close alerts. Nothing is lost."
          runbook_url: "docs/alerts.md#scomconnectoroutboxold"

      - alert: ScomconnectorEndedAtDestination
        expr: max by (job, destination) (sum without (cause) (scomconnector_syncback_ended_alerts{cause=~"no_person|skipped"})) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} alerts have ended at {{ $labels.destination }}, but are open in SCOM"
          description: "A tool or a job ended them there, or SCOM could not follow a person's resolve, so perhaps nobody is working on them. The Destinations page lists them with the cause. Close them in SCOM, or run scomconnector send --ended --destination {{ $labels.destination }}."
          runbook_url: "docs/alerts.md#scomconnectorendedatdestination"

      - alert: ScomconnectorCertificateEnds
        expr: (scomconnector_cert_expiry_timestamp_seconds > 0) - time() < 30 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}"
          description: "Renew it: cluster certificates with scomconnector cert renew, the API's where it was issued; cluster-ca is the CA certificate, and scomconnector cert --help says how to replace it. The running node loads the new file automatically. Once the cluster certificate has expired, the nodes cannot connect to each other."
          runbook_url: "docs/alerts.md#scomconnectorcertificateends"

      - alert: ScomconnectorServerCertificateEnds
        expr: scomconnector_server_cert_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: the certificate of {{ $labels.server }} expires in {{ $value | humanizeDuration }}"
          description: "Renew it on that server, or the CA certificate if that expires first. Once it has expired, the connector cannot connect to that server."
          runbook_url: "docs/alerts.md#scomconnectorservercertificateends"

      - alert: ScomconnectorCertificateUnreadable
        expr: scomconnector_cert_expiry_timestamp_seconds != scomconnector_cert_expiry_timestamp_seconds
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.certificate }} certificate's file cannot be read"
          description: "The node keeps using the certificate that it loaded last, but would fail to restart. Check that CertFile in its node.json exists, is in PEM format, and is readable by the service's account. scomconnector check says what is wrong."
          runbook_url: "docs/alerts.md#scomconnectorcertificateunreadable"

      - alert: ScomconnectorClockOff
        expr: abs(scomconnector_clock_offset_seconds) > 60 and on (job, instance) (scomconnector_is_leader == 1)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: its clock and that of SCOM's console differ by {{ $value | humanizeDuration }}"
          description: "No alert is lost, because cursors use only SCOM's clock. But times on the pages and certificate checks are wrong, and Kerberos authentication fails beyond five minutes. Fix time synchronisation on whichever of the two is wrong."
          runbook_url: "docs/alerts.md#scomconnectorclockoff"

      - alert: ScomconnectorDiskLow
        expr: scomconnector_disk_free_bytes < 1024 * 1024 * 1024
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: only {{ $value | humanize1024 }}B are free where DataDir is"
          description: "A node whose disk is full stops, and the cluster fails over if it can. Free some space: look for what has grown (old logs, dumps, other programs). The node itself needs less than 1 GB: its state, and Log.MaxSizeMB times Log.MaxBackups of logs."
          runbook_url: "docs/alerts.md#scomconnectordisklow"

      - alert: ScomconnectorEtcdEndpointDown
        expr: scomconnector_etcd_endpoint_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use the etcd endpoint {{ $labels.endpoint }}"
          description: "That node's Cluster page and scomconnector doctor show why: etcd is not running, has no majority, or a certificate or authentication failed. The node uses the other endpoints. Without any it cannot be the leader, and while etcd has no majority there is no leader."
          runbook_url: "docs/alerts.md#scomconnectoretcdendpointdown"

      - alert: ScomconnectorEtcdLeaseNotRenewed
        expr: |
          min_over_time(scomconnector_lease_left_seconds[10m]) < 0.5 * max_over_time(scomconnector_lease_left_seconds[10m])
            and on (job, instance) min_over_time(scomconnector_is_leader[10m]) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the leader's lease in etcd almost expired"
          description: "The lease is renewed every third of Etcd.TTLSeconds, but a renewal was late: {{ $value | humanizeDuration }} more, and the node would have stopped. etcd responds slowly, or the network loses packets: check the disks of the etcd machines first. If they stay slow, raise Etcd.TTLSeconds."
          runbook_url: "docs/alerts.md#scomconnectoretcdleasenotrenewed"

      - alert: ScomconnectorEtcdDatabaseLarge
        # etcd 3.4 from 3.4.42, 3.5.28 to 3.5.31, and 3.6 before 3.6.12 report their size only to the root user.
        expr: max by (job, endpoint) (scomconnector_etcd_database_bytes) > 1024 * 1024 * 1024
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }}: etcd at {{ $labels.endpoint }} has a database of {{ $value | humanize1024 }}B"
          description: "At its quota, 2 GB unless set, etcd rejects all writes, and delivery stops. Turn on auto-compaction, then compact and defragment. If your quota is larger, raise the figure in this rule to half of it."
          runbook_url: "docs/alerts.md#scomconnectoretcddatabaselarge"
