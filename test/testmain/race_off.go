//go:build !race

package testmain

// Race says whether the race detector is on, with which tests take about ten times as long.
const Race = false
