// Package simulated tests whole sites in simulated time.
//
// A site is real nodes with simulated consoles and LAMs, on a network and disks in memory, inside one synctest bubble (world_test.go).
// A test of whole nodes belongs here unless it needs the operating system: hours pass in milliseconds, and durations can be asserted.
package simulated
