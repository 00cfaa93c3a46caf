package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

// typed runs one command as typed at a terminal, with the answer that is typed when it asks.
func typed(answer string, args ...string) (out, errs string, code int) {
	var o, e bytes.Buffer
	code = Run(context.Background(), Env{In: strings.NewReader(answer), Out: &o, Err: &e}, args)
	return o.String(), e.String(), code
}

func TestStrangersTextCannotMoveTheCursor(t *testing.T) {
	if got, want := v1.Harmless("a\x1b[2Jb\n\tc\u009bd\x7f"), "a\uFFFD[2Jb\n\tc\uFFFDd\uFFFD"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
