package rig

import (
	"testing"

	"scomconnector/test/testmain"
)

// RequiresReal reports whether SCOMCONNECTOR_REAL=1, which means that no test may be skipped.
func RequiresReal() bool { return testmain.RequiresReal() }

// Require skips the test unless have is true. With SCOMCONNECTOR_REAL=1 it fails the test instead.
// what names the missing component.
func Require(t testing.TB, have bool, what string) {
	t.Helper()
	if have {
		return
	}
	if RequiresReal() {
		t.Fatalf("SCOMCONNECTOR_REAL=1, and there is no %s", what)
	}
	t.Skipf("needs %s", what)
}

// ParallelLong is Parallel for a test that takes too long for a plain "go test". It skips the test
// as testmain.SkipUnlessReal does.
func ParallelLong(t *testing.T) {
	t.Helper()
	testmain.SkipUnlessReal(t)
	Parallel(t)
}

// ScaledSize returns the size for a long test: whole in "make soak", and otherwise a quarter of it.
func ScaledSize[N ~int | ~int64](whole N) N { return testmain.Size(whole/4, whole) }
