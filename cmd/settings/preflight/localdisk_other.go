//go:build !linux

package preflight

// onLocalDisk reports whether the folder is certainly not on a network share. Outside Linux it
// cannot tell; on Windows, pathProblem checks the path instead.
func onLocalDisk(string) bool { return false }
