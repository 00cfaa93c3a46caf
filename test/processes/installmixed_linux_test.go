package processes

import (
	"testing"

	"scomconnector/poller/scom/scomtest"
)

func TestAConsoleInMixedModeIsInstalledWithoutAFailedLogOn_Slow(t *testing.T) {
	s := newEmptySiteWith(t, scomtest.Options{}, scomtest.ConsoleOptions{NTLM: &scomtest.NTLMOptions{}})
	args := s.initArgs("a", s.servers()...)
	s.run(1, scomtest.DefaultAccount.Password+"\n", args, `"Auth": "windows"`, "CaFile")
	s.trustConsole("a")
	s.run(0, "", args, "doctor has passed")
	if n := s.Group.BadLogons(scomtest.DefaultAccount.User) + s.Console.Counters().BadLogons; n != 0 {
		t.Errorf("%d failed log-ons, want none", n)
	}
}
