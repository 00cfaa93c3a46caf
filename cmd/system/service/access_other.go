//go:build !windows && !linux

package service

// ReaderOf is nil: there are no services on this system.
func ReaderOf(string) Reader { return nil }
