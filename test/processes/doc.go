// Package processes tests the real program as processes of the operating system, in real time.
// Package rig starts the processes.
//
// It holds the tests of signals, crashes, full disks and cut links, of clusters on Raft and on
// etcd, and of upgrades from the last release. SCOM and the destinations are simulated. A test that
// needs no process belongs in test/simulated, which is faster and more exact.
//
// # Faults that a cluster survives
//
// These tests run over real TCP, under a steady flow of alerts. They check that nothing is lost,
// and that at most one batch arrives twice after a crash or a failover. Lost machines and cut links
// are simulated with network namespaces, which need root. CI runs one test for each kind of fault,
// because cluster/raftnode simulates the variants. Here those end in _Slow, or need the build tag
// soak.
//
//   - Leader's process crashes: TestKillNineLosesNothing, TestThreeNodesLeaderKilled, TestKillingLeadersOfThreeLosesNothing,
//     TestPairLeaderRestarted.
//   - Leader's machine lost: TestThreeNodesLeaderMachineLost, TestPairLeaderMachineLostOperator, TestPairLeaderMachineLostAvailability,
//     TestPairLeaderMachineLostClaim.
//   - Follower lost: TestThreeNodesFollowerLost, TestPairFollowerKilled.
//   - Follower suspended: TestThreeNodesFollowerPaused, TestPairFollowerPaused, TestPairFollowerWithoutAVoteTakesOver.
//   - Witness lost: TestThreeNodesWitnessLost.
//   - Witness and one node lost: TestThreeNodesWitnessAndOneLost.
//   - Link between Primary and Secondary cut: TestThreeNodesLinkOfTheTwoCut, TestPairLinkCutOperator, TestPairLinkCutClaim, TestPairLinkCutAvailability.
//   - Leader isolated from all the others: TestThreeNodesLeaderCutOffFromTheOthers, TestPairLinkCutClaim.
//   - Both nodes restart: TestStopAndStartSendsNothingTwice, TestThreeNodesAllRestarted, TestPairBothRestarted,
//     TestPairOneRestartedWhileTheOtherIsAway, TestPairOnlyOneMachineComesBack.
//   - Leader's disk full: TestFullDisk, TestThreeNodesLeaderDiskFull, TestPairLeaderDiskFull.
//   - Follower's disk full: TestThreeNodesFollowerDiskFull, TestPairFollowerDiskFull.
//   - Leader suspended, as when its machine is moved: TestThreeNodesLeaderPaused, TestPairLeaderPaused.
//   - Takeover while the old leader lives: TestPairLinkCutAvailability, TestPairLeaderMachineLostOperator.
//   - Planned stop, maintenance: TestStopAndStartSendsNothingTwice, TestPlannedStopOfTheLeader, TestPairPlannedStop, TestPairMaintenance.
//
// The tests that -run 'ADistantCluster|CannotConnectToItsLeader' selects put nodes behind a delay,
// a one-way firewall and a name server that does not respond. They need root and /dev/net/tun.
//
// The duration of a failover depends on the machine's load, so these tests only log it. On an idle
// machine, use -timed to enforce the limits. It also gives the nodes the Timing "lan" instead of
// "relaxed", even nodes that are 100 ms apart:
//
//	SCOMCONNECTOR_REAL=1 go test -tags soak ./test/processes -run 'TestThreeNodes|TestPair|TestEtcdPair' -timed
package processes
