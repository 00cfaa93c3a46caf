//go:build race

package testmain

// Race is true if the race detector is on. Tests then take about ten times as long.
const Race = true
