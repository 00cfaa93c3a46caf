// Package processes tests the real program as processes of the operating system, in real time.
//
// Here belong tests of signals, crashes, full disks and cut links, of clusters on raft and on an etcd, and of upgrades from each release.
// SCOM and the destinations are simulated. A test that needs no process belongs in test/simulated, which is faster and more exact.
//
// # Faults that a cluster survives
//
// These tests run over real TCP under a steady flow of alerts. They check that nothing is lost, and that at most one batch comes twice
// after a crash or a failover. Lost machines and cut links are simulated with network namespaces, which need root.
//
//   - Leader's process crashes: TestKillNineLosesNothing, TestThreeNodesLeaderKilled, TestKillingLeadersOfThreeLosesNothing,
//     TestPairLeaderRestarted.
//   - Leader's machine lost: TestThreeNodesLeaderMachineLost, TestPairLeaderMachineLostOperator, TestPairLeaderMachineLostAvailability,
//     TestPairLeaderMachineLostClaim.
//   - Follower lost: TestThreeNodesFollowerLost, TestPairFollowerKilled.
//   - Follower suspended: TestThreeNodesFollowerPaused, TestPairFollowerPaused, TestPairFollowerWithoutAVoteTakesOver.
//   - Witness lost: TestThreeNodesWitnessLost.
//   - Witness and one node lost: TestThreeNodesWitnessAndOneLost.
//   - Link between the two cut: TestThreeNodesLinkOfTheTwoCut, TestPairLinkCutOperator, TestPairLinkCutClaim, TestPairLinkCutAvailability.
//   - Leader isolated from all the others: TestThreeNodesLeaderCutOffFromTheOthers, TestPairLinkCutClaim.
//   - Both nodes restart: TestStopAndStartSendsNothingTwice, TestThreeNodesAllRestarted, TestPairBothRestarted,
//     TestPairOneRestartedWhileTheOtherIsAway, TestPairOnlyOneMachineComesBack.
//   - Leader's disk full: TestFullDisk, TestThreeNodesLeaderDiskFull, TestPairLeaderDiskFull.
//   - Follower's disk full: TestThreeNodesFollowerDiskFull, TestPairFollowerDiskFull.
//   - Leader suspended, as when its machine is moved: TestThreeNodesLeaderPaused, TestPairLeaderPaused.
//   - Takeover while the old leader lives: TestPairLinkCutAvailability, TestPairLeaderMachineLostOperator.
//   - Planned stop, maintenance: TestStopAndStartSendsNothingTwice, TestPlannedStopOfTheLeader, TestPairPlannedStop, TestPairMaintenance.
//
// -run 'ADistantCluster|CannotConnectToItsLeader' runs nodes behind a delay, a one-way firewall and a silent name server. It needs root and
// /dev/net/tun.
//
// How long a failover takes depends on the machine's load, so these tests only log it. On an idle machine, -timed enforces the limits, and
// gives the nodes Timing lan instead of relaxed, also those that are 100 ms apart:
//
//	SCOMCONNECTOR_REAL=1 go test ./test/processes -run 'TestThreeNodes|TestPair|TestEtcdPair' -timed
package processes
