// Package simulated tests whole sites in simulated time. Start with world_test.go.
//
// A site consists of real nodes and simulated consoles and LAMs. Its network and Raft's data are
// normally in memory, and it runs inside one synctest bubble. A test of whole nodes belongs here
// unless it needs the operating system, because hours pass in milliseconds, and durations can be
// asserted. A story can type commands: see commands_test.go.
package simulated
