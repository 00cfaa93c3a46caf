// Package bench holds end-to-end benchmarks of real processes.
//
// "make figures" runs the benchmarks for docs/performance.md, and "make bench" compares this tree
// with the last release and with Benthos. A benchmark of a single package belongs in that package.
// The figures for SyncBack come from test/simulated, in simulated time.
//
// This command writes profiles of the leader and of the simulators:
//
//	go test ./test/bench -run '^$' -bench 'Throughput/nodes=1/disk.0s' -benchtime 1x -profiles /tmp
package bench
