package rig

import (
	"testing"

	"scomconnector/test/testmain"
)

// Real is testmain.Real.
func Real() bool { return testmain.Real() }

// Need skips the test where a real component is missing, or fails it where none may be.
func Need(t testing.TB, have bool, what string) {
	t.Helper()
	if have {
		return
	}
	if Real() {
		t.Fatalf("SCOMCONNECTOR_REAL=1, and there is no %s", what)
	}
	t.Skipf("needs %s", what)
}

// Long is a test of real time that the two minutes of a laptop have no room for.
func Long(t *testing.T) {
	t.Helper()
	testmain.Long(t)
	Parallel(t)
}

// Part is how much of a long test is done: a quarter, and in `make soak` the whole.
func Part[N ~int | ~int64](whole N) N { return testmain.Size(whole/4, whole) }
