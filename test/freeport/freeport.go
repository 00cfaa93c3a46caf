// Package freeport reserves ports on loopback for programs that a test starts later. Tests in
// cluster, cmd and test use it. Read freeport.go first.
package freeport

import "testing"

// Reserve returns an address on 127.0.0.1 that no program listens on. Until the test ends, Linux
// assigns its port neither to a listener on port 0 nor to an outgoing connection. A program that
// names the port can listen there, any number of times. On other systems, the port was merely free
// a moment ago.
func Reserve(t testing.TB) string {
	t.Helper()
	address, release, err := reservePort()
	if err != nil {
		t.Fatalf("no free port: %v", err)
	}
	t.Cleanup(release)
	return address
}
