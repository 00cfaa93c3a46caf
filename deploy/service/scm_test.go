package service

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestServiceSIDsAreThoseOfWindows(t *testing.T) {
	// The one that everybody has met, in the access lists of Windows' own files.
	const installer = "S-1-5-80-956008885-3418522649-1831038044-1853292631-2271478464"
	if got := serviceSID("TrustedInstaller"); got != installer {
		t.Errorf("got %s, want %s", got, installer)
	}
	if serviceSID("scomconnector") != serviceSID("SCOMConnector") {
		t.Error("case matters, which it does not to Windows")
	}
}

func onWindows() Spec {
	return Spec{
		Name: DefaultName, Program: `C:\Program Files\scomconnector\scomconnector.exe`, NodeFile: `C:\ProgramData\scomconnector\node.json`,
		Home: `C:\ProgramData\scomconnector`, DataDir: `C:\ProgramData\scomconnector\data`, Writable: []string{`C:\ProgramData\scomconnector`, `D:\logs`},
		Ports: []string{"8085", "8086"},
	}
}

func everywhere(string) bool { return true }

func TestThePlanForWindows(t *testing.T) {
	p, err := windowsInstall(onWindows(), registeredService{}, everywhere)
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "windows.txt", p.String())
	p, err = windowsUninstall("second")
	if err != nil {
		t.Fatal(err)
	}
	if want := "stop the service second\nremove it, and its event source\n"; p.String() != want {
		t.Errorf("got %s, want %s", p, want)
	}
}

func TestOnlySystemAdministratorsAndTheServiceReadTheFolders(t *testing.T) {
	sid := serviceSID(DefaultName)
	if got, want := accessList(sid, sid), "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)(A;OICI;FA;;;"+sid+")"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, system := range [][]string{nil, {"S-1-5-18"}} {
		if got, want := accessList(system...), "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)"; got != want {
			t.Errorf("%q: got %s, want %s", system, got, want)
		}
	}
}

func TestAccountsWithAPasswordNeedIt(t *testing.T) {
	for account, needs := range map[string]bool{
		"": false, `NT SERVICE\scomconnector`: false, `NT AUTHORITY\NetworkService`: false, "LocalSystem": false, `CONTOSO\gmsa-moog$`: false,
		`CONTOSO\svc-moog`: true, `.\svc`: true,
	} {
		s := onWindows()
		s.Account = account
		if _, err := windowsInstall(s, registeredService{}, everywhere); (err != nil) != needs {
			t.Errorf("%s: got %v, want an error: %v", account, err, needs)
		}
		s.Password = "secret"
		if p, err := windowsInstall(s, registeredService{}, everywhere); err != nil || strings.Contains(p.String(), "secret") {
			t.Errorf("%s: %v, or the plan shows the password", account, err)
		}
	}
}

// Windows refuses to start a service under an account that may not log on as one.
func TestThePlanSaysWhoGetsTheRightToLogOn(t *testing.T) {
	for account, granted := range map[string]bool{`CONTOSO\svc-moog`: true, `NT SERVICE\scomconnector`: false} {
		s := onWindows()
		s.Account, s.Password = account, "secret"
		p, err := windowsInstall(s, registeredService{}, everywhere)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(p.String(), "let "+account+" log on as a service\n"); got != granted {
			t.Errorf("%s: got %v, want %v in\n%s", account, got, granted, p)
		}
	}
}

// The names that the service manager takes, the SIDs that the look-up of accounts does not know, and who each is to a file server.
func TestWindowsAccounts(t *testing.T) {
	const computer = `CONTOSO\SCOMC1$`
	for name, want := range map[string]account{
		`NT SERVICE\scomconnector`:     {name: `NT SERVICE\scomconnector`, sid: serviceSID("scomconnector"), networkName: computer},
		"LocalSystem":                  {sid: "S-1-5-18", networkName: computer},
		`.\LocalSystem`:                {sid: "S-1-5-18", networkName: computer},
		`NT AUTHORITY\SYSTEM`:          {sid: "S-1-5-18", networkName: computer},
		`NT AUTHORITY\NetworkService`:  {name: `NT AUTHORITY\NetworkService`, sid: "S-1-5-20", networkName: computer},
		`nt authority\network service`: {name: `NT AUTHORITY\NetworkService`, sid: "S-1-5-20", networkName: computer},
		`NT AUTHORITY\LocalService`:    {name: `NT AUTHORITY\LocalService`, sid: "S-1-5-19"},
		`CONTOSO\gmsa-moog$`:           {name: `CONTOSO\gmsa-moog$`, isManaged: true, needsLogonRight: true, networkName: `CONTOSO\gmsa-moog$`},
		`CONTOSO\svc-moog`:             {name: `CONTOSO\svc-moog`, needsPassword: true, needsLogonRight: true, networkName: `CONTOSO\svc-moog`},
	} {
		if got := accountOf(name, computer); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

// A share is opened to the account that the file server knows, which is not the service's own name for itself.
func TestAShareIsOpenedToAnAccountThatItsServerKnows(t *testing.T) {
	for _, c := range []struct{ account, computer, want string }{
		{"", `CONTOSO\SCOMC1$`, `not changed: \\files\claims, to which CONTOSO\SCOMC1$ must be able to write`},
		{`CONTOSO\gmsa$`, `CONTOSO\SCOMC1$`, `not changed: \\files\claims, to which CONTOSO\gmsa$ must be able to write`},
		{"", "", `not changed: \\files\claims, where nobody knows NT SERVICE\scomconnector: --account names an account that other machines know`},
	} {
		s := onWindows()
		s.Account, s.ComputerAccount, s.Shared = c.account, c.computer, []string{`\\files\claims`}
		p, err := windowsInstall(s, registeredService{}, everywhere)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(p.String(), c.want+"\n") {
			t.Errorf("%q in %q: got\n%s, want %s", c.account, c.computer, p, c.want)
		}
	}
}

func TestAMappedDriveIsRefused(t *testing.T) {
	sees := func(path string) bool { return !strings.HasPrefix(path, "Z:") }
	for what, change := range map[string]func(*Spec){
		"ClaimDir": func(s *Spec) { s.Shared = []string{`Z:\claims`} },
		"program":  func(s *Spec) { s.Program = `Z:\scomconnector.exe` },
		"settings": func(s *Spec) { s.NodeFile = `Z:\node.json` },
	} {
		s := onWindows()
		change(&s)
		if _, err := windowsInstall(s, registeredService{}, sees); !errors.Is(err, ErrInvalidLocation) ||
			!strings.Contains(err.Error(), `name the share itself, \\SERVER\SHARE`) {
			t.Errorf("%s: got %v", what, err)
		}
	}
	if _, err := windowsInstall(onWindows(), registeredService{}, sees); err != nil {
		t.Error(err)
	}
}

// On Windows a log-off of anybody is a SIGTERM to all that runs in the background. It must stop nothing.
func TestNobodysLogOffStopsAService(t *testing.T) {
	for _, c := range []struct {
		system     string
		background bool
		want       bool
	}{{"windows", true, false}, {"windows", false, true}, {"linux", false, true}, {"linux", true, true}} {
		got := stopSignals(c.system, c.background)
		if slices.Contains(got, os.Signal(syscall.SIGTERM)) != c.want || !slices.Contains(got, os.Interrupt) {
			t.Errorf("%s, in the background: %v: got %v", c.system, c.background, got)
		}
	}
}

func TestAnEndThatNobodyOrderedIsAFailure(t *testing.T) {
	broken := errors.New("broken")
	for _, c := range []struct {
		ordered bool
		err     error
		why     error
		failed  bool
	}{{true, nil, nil, false}, {true, broken, broken, false}, {false, broken, broken, true}, {false, nil, errUnexpectedExit, true}} {
		why, failed := exitOutcome(c.ordered, c.err)
		if !errors.Is(why, c.why) || failed != c.failed {
			t.Errorf("ordered %v, %v: got %v, %v, want %v, %v", c.ordered, c.err, why, failed, c.why, c.failed)
		}
	}
}

func TestARepeatedInstallKeepsTheServiceAndSetsTheAccessLists(t *testing.T) {
	s := onWindows()
	s.DataDir = `D:\scomdata`
	for _, account := range []string{`CONTOSO\gmsa$`, `CONTOSO\has-a-password`, "LocalSystem"} {
		old := registeredService{account: account, program: `D:\tools\scomconnector.exe`, arguments: append(s.arguments(), "--config", `D:\settings.json`)}
		p, err := windowsInstall(s, old, everywhere)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"keep the service scomconnector with its program " + old.program, account + " into " + s.Home, account + " into " + s.DataDir} {
			if got := p.String(); !strings.Contains(got, want) || strings.Contains(got, "create the service") {
				t.Errorf("got\n%swant %q, and no new service", got, want)
			}
		}
	}
}

func TestARepeatedInstallRefusesFlagsThatItWouldIgnore(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Spec)
		refused bool
	}{
		"the account by another name": {func(s *Spec) { s.Account = `NT AUTHORITY\SYSTEM` }, false},
		"node.json in capitals":       {func(s *Spec) { s.NodeFile = strings.ToUpper(s.NodeFile) }, false},
		"another account":             {func(s *Spec) { s.Account = `CONTOSO\gmsa$` }, true},
		"another node":                {func(s *Spec) { s.NodeFile = `D:\second\node.json` }, true},
		"other settings":              {func(s *Spec) { s.ConfigFile = `D:\settings.json` }, true},
		"a gateway":                   {func(s *Spec) { s.Arguments = []string{"gateway"} }, true},
	} {
		s := onWindows()
		old := registeredService{account: "LocalSystem", program: s.Program, arguments: s.arguments()}
		c.change(&s)
		if _, err := windowsInstall(s, old, everywhere); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want an error: %v", name, err, c.refused)
		}
	}
}

func TestAServiceWithoutNodeFlagRunsTheUsualNode(t *testing.T) {
	byHand := registeredService{arguments: []string{"run"}}
	for connector, want := range map[string]bool{"": true, "emea": false} {
		if got := byHand.satisfies(Spec{NodeFile: filepath.Join(HomeOf(connector), "node.json")}); got != want {
			t.Errorf("connector %q: got %t, want %t", connector, got, want)
		}
	}
}

func TestAWholeDriveIsNotTaken(t *testing.T) {
	s := onWindows()
	s.DataDir = `D:\`
	if _, err := windowsInstall(s, registeredService{}, everywhere); err == nil || !strings.Contains(err.Error(), "whole drive") {
		t.Errorf("got %v", err)
	}
}

func TestAServiceGetsAnotherProgramAndKeepsItsFlags(t *testing.T) {
	const program = `C:\Program Files\scomconnector\scomconnector.exe`
	for was, want := range map[string]string{
		`"D:\my tools\scomconnector.exe" run --node "D:\a b\node.json"`: `"` + program + `" run --node "D:\a b\node.json"`,
		`D:\my tools\scomconnector.exe run`:                             `"` + program + `" run`,
		`D:\tools\scomconnector run`:                                    `"` + program + `" run`,
		`D:\tools\scomconnector`:                                        `"` + program + `"`,
	} {
		if got := withProgram(was, program); got != want {
			t.Errorf("%s: got %s, want %s", was, got, want)
		}
	}
}
