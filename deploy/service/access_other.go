//go:build !windows && !linux

package service

// AccessCheckerOf returns nil, because services are not supported on this system.
func AccessCheckerOf(string) AccessChecker { return nil }
