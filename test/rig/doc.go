// Package rig starts the real program among simulators on loopback. The tests in the other folders
// of test/ use it. Start with testbed.go.
//
// A Testbed is a simulated SCOM and a simulated LAM, with one Process for each node. A package that
// starts processes calls Main in its TestMain, and its tests normally begin with Parallel or
// ParallelLong. Paths are relative to such a package, two levels below the repository's root.
//
// The rig is meant for code that two or more of those folders use.
package rig
