package state

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestOnlyTheNewestMarkOfAnAccountIsKept(t *testing.T) {
	s := started(t)
	newest := PasswordMark{Account: `contoso\SVC`, SecretHash: 2, At: t0.Add(time.Minute), FailingSince: t0}
	mustApply(t, s, 1, PasswordMark{Account: `CONTOSO\svc`, SecretHash: 1, At: t0})
	mustApply(t, s, 1, newest)
	mustApply(t, s, 1, PasswordMark{Account: `CONTOSO\svc`, SecretHash: 3, At: t0.Add(time.Second)})
	if got, _ := s.PasswordMark(`Contoso\Svc`); got != newest {
		t.Errorf("got %+v, want %+v", got, newest)
	}
	for i := range maxPasswordMarks {
		mustApply(t, s, 1, PasswordMark{Account: fmt.Sprint("other", i), At: t0.Add(time.Hour)})
	}
	if _, kept := s.PasswordMark(newest.Account); kept || len(s.passwordMarks) != maxPasswordMarks {
		t.Errorf("got %d marks, the oldest among them: %t; want %d without it", len(s.passwordMarks), kept, maxPasswordMarks)
	}
}

func TestAMarkIsStoredUntilADowngrade(t *testing.T) {
	s := started(t)
	snapshot := func() []byte {
		var b bytes.Buffer
		if _, err := s.Snapshot().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	before, part := snapshot(), Part{Kind: PartPasswordMarks}
	want := PasswordMark{Account: `CONTOSO\svc`, SecretHash: 7, At: t0, WorkedAt: t0, FailingSince: t0}
	mustApply(t, s, 1, want)

	restored, installed := New(), New()
	if err := restored.Restore(bytes.NewReader(snapshot())); err != nil {
		t.Fatal(err)
	}
	if err := installed.Install(s.ExportPart(part)); err != nil {
		t.Fatal(err)
	}
	for name, other := range map[string]*State{"restored": restored, "installed": installed} {
		if got, _ := other.PasswordMark(want.Account); got != want {
			t.Errorf("%s: got %+v in format %d, want %+v in the newest", name, got, other.Snapshot().version(), want)
		}
	}

	mustApply(t, s, 1, Downgrade{})
	if !bytes.Equal(snapshot(), before) || slices.Contains(s.StoredParts(), part) {
		t.Errorf("the downgrade has left a mark: format %d, parts %v", s.Snapshot().version(), s.StoredParts())
	}
	if err := installed.Install(s.ExportPart(part)); err != nil || len(installed.passwordMarks) > 0 {
		t.Errorf("a copy that installs the removed part has format %d (%v)", installed.Snapshot().version(), err)
	}
}
