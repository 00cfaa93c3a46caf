package poller

import (
	"errors"
	"testing"

	"scomconnector/poller/alert"
)

func TestOnlyAResponseIsCalledInvalid(t *testing.T) {
	for class, want := range map[alert.FaultClass]string{
		alert.FaultTransport: "SCOM console scom1 cannot be queried: why",
		alert.FaultAnswer:    "SCOM console scom1 returns an invalid response: why",
	} {
		if got := faultText(&alert.Fault{Class: class, Console: "scom1", Err: errors.New("why")}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
