# promtool test rules rules_test.yaml: each alert fires when it should, and not before. A healthy cluster is quiet.
# outage_test.yaml has the cases of ScomconnectorNotDelivering.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster of three is quiet
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x120'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x120'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="degraded"}', values: '0x120'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x120'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x120'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x120'}
      - {series: 'scomconnector_voters{job="scomconnector", instance="a"}', values: '3x120'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="b"}', values: '0.2x120'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="c"}', values: '0.3x120'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="2"}', values: '0+95x120'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="60"}', values: '0+100x120'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="+Inf"}', values: '0+100x120'}
      - {series: 'scomconnector_lateness_seconds_bucket{job="scomconnector", instance="a", le="45"}', values: '0+100x120'}
      - {series: 'scomconnector_lateness_seconds_count{job="scomconnector", instance="a"}', values: '0+100x120'}
      - {series: 'scomconnector_poll_total{job="scomconnector", instance="a", stream="events", outcome="ok"}', values: '0+2x120'}
      - {series: 'scomconnector_poll_total{job="scomconnector", instance="a", stream="events", outcome="timeout"}', values: '0+1x120'}
      - {series: 'scomconnector_parked{job="scomconnector", instance="a"}', values: '0x120'}
      - {series: 'scomconnector_outbox_oldest_timestamp_seconds{job="scomconnector", instance="a"}', values: '0x120'}
      - {series: 'scomconnector_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", certificate="api"}', values: '0x120'}
      - {series: 'scomconnector_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", certificate="cluster"}', values: '63072000x120'}
      - {series: 'scomconnector_clock_offset_seconds{job="scomconnector", instance="a"}', values: '-1x120'}
      - {series: 'scomconnector_disk_free_bytes{job="scomconnector", instance="a"}', values: '40000000000x120'}
      - {series: 'scomconnector_lease_left_seconds{job="scomconnector", instance="a"}', values: '4.5 2.9 3.4 4.1 2.85x116'}
      - {series: 'scomconnector_lease_left_seconds{job="scomconnector", instance="b"}', values: '0x120'}
      - {series: 'scomconnector_etcd_endpoint_up{job="scomconnector", instance="a", endpoint="https://etcd1:2379"}', values: '1x120'}
      - {series: 'scomconnector_etcd_database_bytes{job="scomconnector", instance="a", endpoint="https://etcd1:2379"}', values: '200000000x120'}
    alert_rule_test:
      - {eval_time: 110m, alertname: ScomconnectorNotDelivering}
      - {eval_time: 110m, alertname: ScomconnectorNoLeader}
      - {eval_time: 110m, alertname: ScomconnectorTwoLeaders}
      - {eval_time: 110m, alertname: ScomconnectorLeaderFlapping}
      - {eval_time: 110m, alertname: ScomconnectorDown}
      - {eval_time: 110m, alertname: ScomconnectorAllDown}
      - {eval_time: 110m, alertname: ScomconnectorNoRedundancy}
      - {eval_time: 110m, alertname: ScomconnectorDegraded}
      - {eval_time: 110m, alertname: ScomconnectorDestinationAway}
      - {eval_time: 110m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 110m, alertname: ScomconnectorLateness}
      - {eval_time: 110m, alertname: ScomconnectorNoEvents}
      - {eval_time: 110m, alertname: ScomconnectorParked}
      - {eval_time: 110m, alertname: ScomconnectorOutboxOld}
      - {eval_time: 110m, alertname: ScomconnectorEndedAtDestination}
      - {eval_time: 110m, alertname: ScomconnectorCertificateEnds}
      - {eval_time: 110m, alertname: ScomconnectorServerCertificateEnds}
      - {eval_time: 110m, alertname: ScomconnectorCertificateUnreadable}
      - {eval_time: 110m, alertname: ScomconnectorClockOff}
      - {eval_time: 110m, alertname: ScomconnectorDiskLow}
      - {eval_time: 110m, alertname: ScomconnectorEtcdEndpointDown}
      - {eval_time: 5m, alertname: ScomconnectorEtcdLeaseNotRenewed}
      - {eval_time: 110m, alertname: ScomconnectorEtcdLeaseNotRenewed}
      - {eval_time: 110m, alertname: ScomconnectorEtcdDatabaseLarge}
  - name: the pager is down, and only a standby can be scraped, which has a leader
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x29'}
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1x20'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ScomconnectorNoLeader}
  - name: nobody leads
    interval: 1m
    input_series:
      - {series: 'scomconnector_has_leader{job="scomconnector", instance="b"}', values: '1x9 0x20'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 0x20'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x29'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x9 1x20'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ScomconnectorNoLeader}
      - eval_time: 15m
        alertname: ScomconnectorNoLeader
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: no leader, so alerts are not being delivered"
              description: "There is no majority, or none of the reachable nodes can become the leader. Start the nodes that are down and repair the network between them (port 8086). If a machine will stay down, run scomconnector takeover on the remaining node, or use its page /maintenance."
              runbook_url: "docs/alerts.md#scomconnectornoleader"
  - name: a node is gone, and another job is nobody's business
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'up{job="other", instance="x"}', values: '0x29'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ScomconnectorDown}
      - eval_time: 13m
        alertname: ScomconnectorDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a is unreachable from Prometheus"
              description: "The node is stopped, its machine is down, or port 8085 is closed to Prometheus. Check the service on the machine, then the end of its log. Another node continues, if there is one: see whether ScomconnectorNoLeader or ScomconnectorAllDown fires too."
              runbook_url: "docs/alerts.md#scomconnectordown"
  - name: all nodes are gone, and with them their series
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x9 0x20'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 stale'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x9 stale'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x9 stale'}
      - {series: 'up{job="other", instance="x"}', values: '0x29'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ScomconnectorAllDown}
      - eval_time: 15m
        alertname: ScomconnectorAllDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: all nodes are unreachable, so alerts are probably not being delivered"
              description: "All nodes are stopped, their machines are down, or Prometheus cannot reach port 8085 on any of them. Open the status page of any node; if none responds, start the service on each machine. Nothing is lost: SCOM keeps the alerts."
              runbook_url: "docs/alerts.md#scomconnectoralldown"
  - name: a node of a job with a name of its own is gone
    interval: 1m
    input_series:
      - {series: 'up{job="moogsoft-connector", instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="moogsoft-connector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_build_info{job="moogsoft-connector", instance="a", version="v1"}', values: '1x9 stale'}
      - {series: 'scomconnector_build_info{job="moogsoft-connector", instance="b", version="v1"}', values: '1x29'}
      - {series: 'up{job="other", instance="x"}', values: '0x29'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ScomconnectorDown}
      - eval_time: 13m
        alertname: ScomconnectorDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "moogsoft-connector", instance: "a"}
            exp_annotations:
              summary: "a is unreachable from Prometheus"
              description: "The node is stopped, its machine is down, or port 8085 is closed to Prometheus. Check the service on the machine, then the end of its log. Another node continues, if there is one: see whether ScomconnectorNoLeader or ScomconnectorAllDown fires too."
              runbook_url: "docs/alerts.md#scomconnectordown"
  - name: all nodes of a job with a name of its own are gone
    interval: 1m
    input_series:
      - {series: 'up{job="moogsoft-connector", instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="moogsoft-connector", instance="b"}', values: '1x9 0x20'}
      - {series: 'scomconnector_is_leader{job="moogsoft-connector", instance="a"}', values: '1x9 stale'}
      - {series: 'scomconnector_is_leader{job="moogsoft-connector", instance="b"}', values: '0x9 stale'}
      - {series: 'scomconnector_verdict{job="moogsoft-connector", instance="a", level="stopped"}', values: '0x9 stale'}
      - {series: 'scomconnector_build_info{job="moogsoft-connector", instance="a", version="v1"}', values: '1x9 stale'}
      - {series: 'scomconnector_build_info{job="moogsoft-connector", instance="b", version="v1"}', values: '1x9 stale'}
      - {series: 'up{job="other", instance="x"}', values: '0x29'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ScomconnectorAllDown}
      - eval_time: 15m
        alertname: ScomconnectorAllDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "moogsoft-connector"}
            exp_annotations:
              summary: "moogsoft-connector: all nodes are unreachable, so alerts are probably not being delivered"
              description: "All nodes are stopped, their machines are down, or Prometheus cannot reach port 8085 on any of them. Open the status page of any node; if none responds, start the service on each machine. Nothing is lost: SCOM keeps the alerts."
              runbook_url: "docs/alerts.md#scomconnectoralldown"
  - name: only the leader cannot be scraped, and the others say that it delivers
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x9 stale'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x29'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0x29'}
    alert_rule_test:
      - {eval_time: 20m, alertname: ScomconnectorNoLeader}
      - {eval_time: 20m, alertname: ScomconnectorAllDown}
  - name: the leader has lost a member
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_voters{job="scomconnector", instance="a"}', values: '3x29'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="b"}', values: '0.2x29'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="c"}', values: '0.2x4 60+60x24'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ScomconnectorNoRedundancy}
      - eval_time: 15m
        alertname: ScomconnectorNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "scomconnector: a node is missing, and the next failure may stop delivery"
              description: "The leader a delivers, but has lost a member or waits for it to catch up; its Cluster page shows which. Start that node, or repair the network between them. If the node is permanently lost, replace it with scomconnector members add, or remove it with members remove."
              runbook_url: "docs/alerts.md#scomconnectornoredundancy"
  - name: the leader has never heard of a member
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_voters{job="scomconnector", instance="a"}', values: '3x29'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="b"}', values: '0.2x29'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="c"}', values: 'NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN'}
    alert_rule_test:
      - eval_time: 15m
        alertname: ScomconnectorNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "scomconnector: a node is missing, and the next failure may stop delivery"
              description: "The leader a delivers, but has lost a member or waits for it to catch up; its Cluster page shows which. Start that node, or repair the network between them. If the node is permanently lost, replace it with scomconnector members add, or remove it with members remove."
              runbook_url: "docs/alerts.md#scomconnectornoredundancy"
  - name: the partner has no vote
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_voters{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="b"}', values: '0.2x29'}
    alert_rule_test:
      - eval_time: 15m
        alertname: ScomconnectorNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "scomconnector: a node is missing, and the next failure may stop delivery"
              description: "The leader a delivers, but has lost a member or waits for it to catch up; its Cluster page shows which. Start that node, or repair the network between them. If the node is permanently lost, replace it with scomconnector members add, or remove it with members remove."
              runbook_url: "docs/alerts.md#scomconnectornoredundancy"
  - name: a node stops before its maintenance is scraped, and is still down when that maintenance is ended
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x40'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x50'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="a", member="primary", self="true"}', values: '0x9 stale'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="b", member="primary", self="false"}', values: '0x9 1x19 0x20'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="b", member="secondary", self="true"}', values: '0x50'}
    alert_rule_test:
      - {eval_time: 29m, alertname: ScomconnectorDown}
      - eval_time: 33m
        alertname: ScomconnectorDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a is unreachable from Prometheus"
              description: "The node is stopped, its machine is down, or port 8085 is closed to Prometheus. Check the service on the machine, then the end of its log. Another node continues, if there is one: see whether ScomconnectorNoLeader or ScomconnectorAllDown fires too."
              runbook_url: "docs/alerts.md#scomconnectordown"
  - name: the maintenance of another node does not excuse one that is down
    interval: 1m
    input_series:
      - {series: 'up{job="scomconnector", instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="scomconnector", instance="b"}', values: '1x29'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="a", member="primary", self="true"}', values: '0x9 stale'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="a", member="secondary", self="false"}', values: '1x9 stale'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="b", member="primary", self="false"}', values: '0x29'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="b", member="secondary", self="true"}', values: '1x29'}
    alert_rule_test:
      - eval_time: 13m
        alertname: ScomconnectorDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a is unreachable from Prometheus"
              description: "The node is stopped, its machine is down, or port 8085 is closed to Prometheus. Check the service on the machine, then the end of its log. Another node continues, if there is one: see whether ScomconnectorNoLeader or ScomconnectorAllDown fires too."
              runbook_url: "docs/alerts.md#scomconnectordown"
  - name: the partner is down for maintenance and has no vote, until that maintenance is ended
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x40'}
      - {series: 'scomconnector_voters{job="scomconnector", instance="a"}', values: '1x40'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="b"}', values: '60+60x40'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="a", member="b", self="false"}', values: '1x19 0x20'}
    alert_rule_test:
      - {eval_time: 19m, alertname: ScomconnectorNoRedundancy}
      - eval_time: 26m
        alertname: ScomconnectorNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "scomconnector: a node is missing, and the next failure may stop delivery"
              description: "The leader a delivers, but has lost a member or waits for it to catch up; its Cluster page shows which. Start that node, or repair the network between them. If the node is permanently lost, replace it with scomconnector members add, or remove it with members remove."
              runbook_url: "docs/alerts.md#scomconnectornoredundancy"
  - name: one of three is down for maintenance, and later another is lost
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x40'}
      - {series: 'scomconnector_voters{job="scomconnector", instance="a"}', values: '3x40'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="b"}', values: '60+60x40'}
      - {series: 'scomconnector_peer_last_contact_seconds{job="scomconnector", instance="a", peer="c"}', values: '0.2x19 60+60x20'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="a", member="b", self="false"}', values: '1x40'}
      - {series: 'scomconnector_maintenance{job="scomconnector", instance="a", member="c", self="false"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 19m, alertname: ScomconnectorNoRedundancy}
      - eval_time: 26m
        alertname: ScomconnectorNoRedundancy
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "scomconnector: a node is missing, and the next failure may stop delivery"
              description: "The leader a delivers, but has lost a member or waits for it to catch up; its Cluster page shows which. Start that node, or repair the network between them. If the node is permanently lost, replace it with scomconnector members add, or remove it with members remove."
              runbook_url: "docs/alerts.md#scomconnectornoredundancy"
  - name: something wants mending
    interval: 1m
    input_series:
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="degraded"}', values: '1x29'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ScomconnectorDegraded}
      - eval_time: 20m
        alertname: ScomconnectorDegraded
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a is degraded"
              description: "Delivery continues. That node's Overview page shows the cause and what to do: for example, one of several servers is down, alerts were rejected, or a member is unreachable."
              runbook_url: "docs/alerts.md#scomconnectordegraded"
  - name: red moments do not restart the wait for amber; an outage, and amber after it, are not this alert
    interval: 1m
    input_series:
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="degraded"}', values: '1x5 0 1x5 0 0 1x4 0 1x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="a", level="stopped"}', values: '0x5 1 0x5 1 1 0x4 1 0x9'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="degraded"}', values: '1 0x23 1x5'}
      - {series: 'scomconnector_verdict{job="scomconnector", instance="b", level="stopped"}', values: '0 1x23 0x5'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ScomconnectorDegraded}
      - eval_time: 20m
        alertname: ScomconnectorDegraded
        exp_alerts: &degraded
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a is degraded"
              description: "Delivery continues. That node's Overview page shows the cause and what to do: for example, one of several servers is down, alerts were rejected, or a member is unreachable."
              runbook_url: "docs/alerts.md#scomconnectordegraded"
      - {eval_time: 28m, alertname: ScomconnectorDegraded, exp_alerts: *degraded}
  - name: two nodes lead; scrapes on both sides of a handover, and the leader of another cluster, do not count
    interval: 1m
    input_series:
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x4 1 0x3 1x5 0x13'}
      - {series: 'scomconnector_is_leader{job="scomconnector-test", instance="c"}', values: '1x29'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ScomconnectorTwoLeaders}
      - {eval_time: 6m, alertname: ScomconnectorTwoLeaders}
      - eval_time: 12m
        alertname: ScomconnectorTwoLeaders
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: 2 nodes are leaders, and alerts are sent twice"
              description: "The nodes cannot reach each other, and one has taken over while the other still delivers. Repair the network between them (ports 8085 and 8086): one then steps down automatically. If that takes long, stop one of them. A witness prevents this."
              runbook_url: "docs/alerts.md#scomconnectortwoleaders"
      - {eval_time: 17m, alertname: ScomconnectorTwoLeaders}
  - name: the leader keeps changing; a restart of every node does not count
    interval: 1m
    input_series:
      - {series: 'scomconnector_leader_changes_total{job="scomconnector", instance="a"}', values: '7x19 8 1 2 3 4x15 7+3x9 34x29'}
      - {series: 'scomconnector_leader_changes_total{job="scomconnector", instance="b"}', values: '7x19 8 9 10 1 2x15 5+3x9 32x29'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ScomconnectorLeaderFlapping}
      - eval_time: 44m
        alertname: ScomconnectorLeaderFlapping
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: the leader keeps changing"
              description: "Each failover delays alerts and may repeat a batch. The Cluster page lists the failovers with their reasons. Usually a machine is too busy for the cluster's timing: set Timing to relaxed, or with etcd raise Etcd.TTLSeconds, node by node."
              runbook_url: "docs/alerts.md#scomconnectorleaderflapping"
      - {eval_time: 70m, alertname: ScomconnectorLeaderFlapping}
  - name: one of two destinations is away
    interval: 1m
    input_series:
      - {series: 'scomconnector_publish_total{job="scomconnector", instance="a", destination="default", outcome="accepted"}', values: '0+2x59'}
      - {series: 'scomconnector_publish_total{job="scomconnector", instance="a", destination="default", outcome="busy"}', values: '0+1x59'}
      - {series: 'scomconnector_publish_total{job="scomconnector", instance="a", destination="azure", outcome="accepted"}', values: '0+1x9 9x50'}
      - {series: 'scomconnector_publish_total{job="scomconnector", instance="a", destination="azure", outcome="auth"}', values: '0x9 0+5x50'}
    alert_rule_test:
      - {eval_time: 20m, alertname: ScomconnectorDestinationAway}
      - eval_time: 40m
        alertname: ScomconnectorDestinationAway
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", destination: "azure"}
            exp_annotations:
              summary: "scomconnector: destination azure is down"
              description: "It has a backlog, and has accepted nothing for 15 minutes. The Destinations page shows the cause and what to do. Nothing is lost: the backlog is sent when it recovers. Other destinations are not affected."
              runbook_url: "docs/alerts.md#scomconnectordestinationaway"
  - name: alerts come late
    interval: 1m
    input_series:
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="60"}', values: '0x59'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="120"}', values: '0+100x59'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="+Inf"}', values: '0+100x59'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ScomconnectorDeliveryLag}
      - eval_time: 40m
        alertname: ScomconnectorDeliveryLag
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: alerts are delivered late"
              description: "5 % of alerts took longer than 1m 57s from their change in SCOM to their delivery. After an outage this is the backlog, and clears by itself. Otherwise compare poll_duration_seconds (is SCOM's console slow?) with publish_duration_seconds (is the destination slow?)."
              runbook_url: "docs/alerts.md#scomconnectordeliverylag"
  - name: alerts are rare, and each comes late
    interval: 1m
    input_series:
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="60"}', values: '0x119'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="120"}', values: '0 0 0 0 0 0 0 0 0 0 0 0 1 1 1 1 1 1 1 1 1 1 1 1 2 2 2 2 2 2 2 2 2 2 2 2 3 3 3 3 3 3 3 3 3 3 3 3 4 4 4 4 4 4 4 4 4 4 4 4 5 5 5 5 5 5 5 5 5 5 5 5 6 6 6 6 6 6 6 6 6 6 6 6 7 7 7 7 7 7 7 7 7 7 7 7 8 8 8 8 8 8 8 8 8 8 8 8 9 9 9 9 9 9 9 9 9 9 9 9'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="+Inf"}', values: '0 0 0 0 0 0 0 0 0 0 0 0 1 1 1 1 1 1 1 1 1 1 1 1 2 2 2 2 2 2 2 2 2 2 2 2 3 3 3 3 3 3 3 3 3 3 3 3 4 4 4 4 4 4 4 4 4 4 4 4 5 5 5 5 5 5 5 5 5 5 5 5 6 6 6 6 6 6 6 6 6 6 6 6 7 7 7 7 7 7 7 7 7 7 7 7 8 8 8 8 8 8 8 8 8 8 8 8 9 9 9 9 9 9 9 9 9 9 9 9'}
    alert_rule_test:
      - {eval_time: 25m, alertname: ScomconnectorDeliveryLag}
      - eval_time: 100m
        alertname: ScomconnectorDeliveryLag
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: alerts are delivered late"
              description: "5 % of alerts took longer than 1m 57s from their change in SCOM to their delivery. After an outage this is the backlog, and clears by itself. Otherwise compare poll_duration_seconds (is SCOM's console slow?) with publish_duration_seconds (is the destination slow?)."
              runbook_url: "docs/alerts.md#scomconnectordeliverylag"
  - name: what an outage of ten minutes has kept back comes late, and all is well afterwards
    interval: 1m
    input_series:
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="60"}', values: '0+10x30 300x9 300+10x60'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="600"}', values: '0+10x30 300x9 400+10x60'}
      - {series: 'scomconnector_delivery_lag_seconds_bucket{job="scomconnector", instance="a", le="+Inf"}', values: '0+10x30 300x9 400+10x60'}
    alert_rule_test:
      - {eval_time: 40m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 45m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 50m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 55m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 60m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 65m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 70m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 75m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 80m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 85m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 90m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 95m, alertname: ScomconnectorDeliveryLag}
      - {eval_time: 100m, alertname: ScomconnectorDeliveryLag}
  - name: SCOM answers nothing about events, and all about alerts
    interval: 1m
    input_series:
      - {series: 'scomconnector_poll_total{job="scomconnector", instance="a", stream="alerts", outcome="ok"}', values: '0+10x119'}
      - {series: 'scomconnector_poll_total{job="scomconnector", instance="a", stream="events", outcome="ok"}', values: '0+2x29 60x90'}
      - {series: 'scomconnector_poll_total{job="scomconnector", instance="a", stream="events", outcome="transport"}', values: '0x29 0+1x90'}
    alert_rule_test:
      - {eval_time: 50m, alertname: ScomconnectorNoEvents}
      - eval_time: 80m
        alertname: ScomconnectorNoEvents
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: SCOM's events are not read"
              description: "No query for events has succeeded for 30 minutes. Alerts are not affected. The Overview page shows the cause and what to do: usually the SDK gateway or SCOM's SDK is unreachable, or the server in use is a web console, which has no events. The events are sent once queries succeed, if SCOM still has them (7 days by default)."
              runbook_url: "docs/alerts.md#scomconnectornoevents"
  - name: one change in an hour is shown late
    interval: 1m
    input_series:
      - {series: 'scomconnector_lateness_seconds_bucket{job="scomconnector", instance="a", le="45"}', values: '100x119'}
      - {series: 'scomconnector_lateness_seconds_count{job="scomconnector", instance="a"}', values: '100x59 101x60'}
    alert_rule_test:
      - {eval_time: 55m, alertname: ScomconnectorLateness}
      - eval_time: 80m
        alertname: ScomconnectorLateness
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: SCOM shows changes long after their timestamp"
              description: "Changes were first shown more than 45 s after their lastModified, half of what OverlapSeconds and SettleSeconds together allow for; beyond it they are only found by the next reconcile. Compare the clocks of SCOM's management servers and database; if they agree, raise OverlapSeconds, and the 45 in this rule to half of OverlapSeconds and SettleSeconds together (the metric has 45, 60, 90, 120, 300 and 900)."
              runbook_url: "docs/alerts.md#scomconnectorlateness"
  - name: the same as Prometheus 3 stores it
    interval: 1m
    input_series:
      - {series: 'scomconnector_lateness_seconds_bucket{job="scomconnector", instance="a", le="45.0"}', values: '100x119'}
      - {series: 'scomconnector_lateness_seconds_count{job="scomconnector", instance="a"}', values: '100x59 101x60'}
    alert_rule_test:
      - {eval_time: 55m, alertname: ScomconnectorLateness}
      - eval_time: 80m
        alertname: ScomconnectorLateness
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: SCOM shows changes long after their timestamp"
              description: "Changes were first shown more than 45 s after their lastModified, half of what OverlapSeconds and SettleSeconds together allow for; beyond it they are only found by the next reconcile. Compare the clocks of SCOM's management servers and database; if they agree, raise OverlapSeconds, and the 45 in this rule to half of OverlapSeconds and SettleSeconds together (the metric has 45, 60, 90, 120, 300 and 900)."
              runbook_url: "docs/alerts.md#scomconnectorlateness"
  - name: three are parked
    interval: 1m
    input_series:
      - {series: 'scomconnector_parked{job="scomconnector", instance="a"}', values: '0x9 3x20'}
      - {series: 'scomconnector_parked{job="scomconnector", instance="b"}', values: '0x9 3x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: ScomconnectorParked}
      - eval_time: 15m
        alertname: ScomconnectorParked
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: 3 alerts or close requests were rejected and are parked"
              description: "scomconnector parked list shows each entry and why it was rejected. Fix the cause, for example in Mapping, then run parked retry. To drop an entry, run parked remove."
              runbook_url: "docs/alerts.md#scomconnectorparked"
  - name: a close request waits since the third minute
    interval: 1m
    input_series:
      - {series: 'scomconnector_outbox_oldest_timestamp_seconds{job="scomconnector", instance="a"}', values: '0x2 180x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ScomconnectorOutboxOld}
      - eval_time: 20m
        alertname: ScomconnectorOutboxOld
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector"}
            exp_annotations:
              summary: "scomconnector: a close request has waited for SCOM for 17m 0s"
              description: "An alert that was closed at a destination is still open in SCOM. scomconnector outbox shows why: usually the SCOM server is unreachable, or the account has no permission to close alerts. Nothing is lost."
              runbook_url: "docs/alerts.md#scomconnectoroutboxold"
  - name: three ended alerts need a decision; timers, unhealthy monitors and old resolves do not
    interval: 1m
    input_series:
      - {series: 'scomconnector_syncback_ended_alerts{job="scomconnector", instance="a", destination="pager", cause="no_person"}', values: '0x9 2x20'}
      - {series: 'scomconnector_syncback_ended_alerts{job="scomconnector", instance="a", destination="pager", cause="skipped"}', values: '0x9 1x20'}
      - {series: 'scomconnector_syncback_ended_alerts{job="scomconnector", instance="b", destination="pager", cause="skipped"}', values: '0x30'}
      - {series: 'scomconnector_syncback_ended_alerts{job="scomconnector", instance="a", destination="pager", cause="timer"}', values: '7x30'}
      - {series: 'scomconnector_syncback_ended_alerts{job="scomconnector", instance="a", destination="now", cause="unhealthy"}', values: '5x30'}
      - {series: 'scomconnector_syncback_ended_alerts{job="scomconnector", instance="a", destination="now", cause="old"}', values: '5x30'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ScomconnectorEndedAtDestination}
      - eval_time: 16m
        alertname: ScomconnectorEndedAtDestination
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", destination: "pager"}
            exp_annotations:
              summary: "scomconnector: 3 alerts have ended at pager, but are open in SCOM"
              description: "A tool or a job ended them there, or SCOM could not follow a person's resolve, so perhaps nobody is working on them. The Destinations page lists them with the cause. Close them in SCOM, or run scomconnector send --ended --destination pager."
              runbook_url: "docs/alerts.md#scomconnectorendedatdestination"
  - name: a certificate expires in twenty days; one that is not set up does not
    interval: 1m
    input_series:
      - {series: 'scomconnector_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", certificate="cluster"}', values: '1728000x120'}
      - {series: 'scomconnector_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", certificate="api"}', values: '0x120'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ScomconnectorCertificateEnds}
      - eval_time: 80m
        alertname: ScomconnectorCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a", certificate: "cluster"}
            exp_annotations:
              summary: "a: the cluster certificate expires in 19d 22h 40m 0s"
              description: "Renew it: cluster certificates with scomconnector cert renew, the API's where it was issued; cluster-ca is the CA certificate, and scomconnector cert --help says how to replace it. The running node loads the new file automatically. Once the cluster certificate has expired, the nodes cannot connect to each other."
              runbook_url: "docs/alerts.md#scomconnectorcertificateends"
  - name: the certificates of two servers expire in 2 and in 20 days
    interval: 1m
    input_series:
      - {series: 'scomconnector_server_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", server="LAM one"}', values: '172800x30'}
      - {series: 'scomconnector_server_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", server="LAM two"}', values: '1728000x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ScomconnectorServerCertificateEnds}
      - eval_time: 20m
        alertname: ScomconnectorServerCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a", server: "LAM one"}
            exp_annotations:
              summary: "scomconnector: the certificate of LAM one expires in 1d 23h 40m 0s"
              description: "Renew it on that server, or the CA certificate if that expires first. Once it has expired, the connector cannot connect to that server."
              runbook_url: "docs/alerts.md#scomconnectorservercertificateends"
  - name: a certificate cannot be read
    interval: 1m
    input_series:
      - {series: 'scomconnector_cert_expiry_timestamp_seconds{job="scomconnector", instance="a", certificate="api"}', values: 'NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN'}
    alert_rule_test:
      - eval_time: 10m
        alertname: ScomconnectorCertificateUnreadable
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a", certificate: "api"}
            exp_annotations:
              summary: "a: the api certificate's file cannot be read"
              description: "The node keeps using the certificate that it loaded last, but would fail to restart. Check that CertFile in its node.json exists, is in PEM format, and is readable by the service's account. scomconnector check says what is wrong."
              runbook_url: "docs/alerts.md#scomconnectorcertificateunreadable"
  - name: the leader's clock is two minutes behind; a follower's old figure does not count
    interval: 1m
    input_series:
      - {series: 'scomconnector_clock_offset_seconds{job="scomconnector", instance="a"}', values: '-120x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x29'}
      - {series: 'scomconnector_clock_offset_seconds{job="scomconnector", instance="b"}', values: '500x29'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x29'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ScomconnectorClockOff}
      - eval_time: 20m
        alertname: ScomconnectorClockOff
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a: its clock and that of SCOM's console differ by 2m 0s"
              description: "No alert is lost, because cursors use only SCOM's clock. But times on the pages and certificate checks are wrong, and Kerberos authentication fails beyond five minutes. Fix time synchronisation on whichever of the two is wrong."
              runbook_url: "docs/alerts.md#scomconnectorclockoff"
  - name: the disk fills up
    interval: 1m
    input_series:
      - {series: 'scomconnector_disk_free_bytes{job="scomconnector", instance="a"}', values: '2147483648x9 536870912x20'}
    alert_rule_test:
      - {eval_time: 12m, alertname: ScomconnectorDiskLow}
      - eval_time: 20m
        alertname: ScomconnectorDiskLow
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a: only 512MiB are free where DataDir is"
              description: "A node whose disk is full stops, and the cluster fails over if it can. Free some space: look for what has grown (old logs, dumps, other programs). The node itself needs less than 1 GB: its state, and Log.MaxSizeMB times Log.MaxBackups of logs."
              runbook_url: "docs/alerts.md#scomconnectordisklow"
  - name: one endpoint of the etcd fails for one node
    interval: 1m
    input_series:
      - {series: 'scomconnector_etcd_endpoint_up{job="scomconnector", instance="a", endpoint="https://etcd1:2379"}', values: '1x9 0x20'}
      - {series: 'scomconnector_etcd_endpoint_up{job="scomconnector", instance="a", endpoint="https://etcd2:2379"}', values: '1x29'}
    alert_rule_test:
      - {eval_time: 12m, alertname: ScomconnectorEtcdEndpointDown}
      - eval_time: 20m
        alertname: ScomconnectorEtcdEndpointDown
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a", endpoint: "https://etcd1:2379"}
            exp_annotations:
              summary: "a cannot use the etcd endpoint https://etcd1:2379"
              description: "That node's Cluster page and scomconnector doctor show why: etcd is not running, has no majority, or a certificate or authentication failed. The node uses the other endpoints. Without any it cannot be the leader, and while etcd has no majority there is no leader."
              runbook_url: "docs/alerts.md#scomconnectoretcdendpointdown"
  - name: the lease runs down to a second once; on a node whose leadership has just come or gone that is no sign
    interval: 1m
    input_series:
      - {series: 'scomconnector_lease_left_seconds{job="scomconnector", instance="a"}', values: '4x19 1 4x20'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="a"}', values: '1x40'}
      - {series: 'scomconnector_lease_left_seconds{job="scomconnector", instance="b"}', values: '0x9 4x19 0x10'}
      - {series: 'scomconnector_is_leader{job="scomconnector", instance="b"}', values: '0x9 1x19 0x10'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ScomconnectorEtcdLeaseNotRenewed}
      - {eval_time: 35m, alertname: ScomconnectorEtcdLeaseNotRenewed}
      - eval_time: 24m
        alertname: ScomconnectorEtcdLeaseNotRenewed
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", instance: "a"}
            exp_annotations:
              summary: "a: the leader's lease in etcd almost expired"
              description: "The lease is renewed every third of Etcd.TTLSeconds, but a renewal was late: 1s more, and the node would have stopped. etcd responds slowly, or the network loses packets: check the disks of the etcd machines first. If they stay slow, raise Etcd.TTLSeconds."
              runbook_url: "docs/alerts.md#scomconnectoretcdleasenotrenewed"
  - name: the database of an etcd grows, as two nodes see it
    interval: 1m
    input_series:
      - {series: 'scomconnector_etcd_database_bytes{job="scomconnector", instance="a", endpoint="https://etcd1:2379"}', values: '500000000x9 1610612736x20'}
      - {series: 'scomconnector_etcd_database_bytes{job="scomconnector", instance="b", endpoint="https://etcd1:2379"}', values: '500000000x9 1610612736x20'}
    alert_rule_test:
      - {eval_time: 12m, alertname: ScomconnectorEtcdDatabaseLarge}
      - eval_time: 25m
        alertname: ScomconnectorEtcdDatabaseLarge
        exp_alerts:
          - exp_labels: {severity: warning, job: "scomconnector", endpoint: "https://etcd1:2379"}
            exp_annotations:
              summary: "scomconnector: etcd at https://etcd1:2379 has a database of 1.5GiB"
              description: "At its quota, 2 GB unless set, etcd rejects all writes, and delivery stops. Turn on auto-compaction, then compact and defragment. If your quota is larger, raise the figure in this rule to half of it."
              runbook_url: "docs/alerts.md#scomconnectoretcddatabaselarge"
