package service

import "testing"

func TestPrintedCommandsFitTheShell(t *testing.T) {
	for _, c := range []struct{ system, program, argument, want string }{
		{"linux", "./scomconnector", "/srv/it's here", `./scomconnector '/srv/it'\''s here'`},
		{"linux", "/my tools/s", "a.join", `'/my tools/s' a.join`},
		{"windows", `.\scomconnector.exe`, `C:\Büro\node.json`, `.\scomconnector.exe C:\Büro\node.json`},
		{"windows", `C:\Program Files\s.exe`, `O'Neil’s,1`, `& 'C:\Program Files\s.exe' 'O''Neil’’s,1'`},
		{"windows", "icacls", `CONTOSO\gmsa$:R`, `icacls 'CONTOSO\gmsa$:R'`},
	} {
		if got := QuoteProgram(c.system, c.program) + " " + Quote(c.system, c.argument); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
