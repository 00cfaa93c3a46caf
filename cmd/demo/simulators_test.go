package demo

import (
	"bytes"
	"strings"
	"testing"
)

// The simulators take one account, and say which.
func TestTheSimulatorsNameTheirAccount(t *testing.T) {
	var out bytes.Buffer
	printSimulatorAddresses(&out, "127.0.0.1")
	for _, want := range []string{"http://127.0.0.1:8080/OperationsManager", `CONTOSO\svc-moogsoft, password simulated`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("it lacks %q:\n%s", want, out.String())
		}
	}
}
