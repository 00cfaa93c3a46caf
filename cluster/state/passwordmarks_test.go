package state

import (
	"fmt"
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
