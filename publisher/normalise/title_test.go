package normalise

import (
	"strings"
	"testing"
)

func TestATitleIsReadFromWhatIsLeftOfAnEvent(t *testing.T) {
	named := [2]string{"Disk is full", "sql07"}
	for text, want := range map[string][2]string{
		`{"source":"sql07","type":"Disk is full","custom_info":{"type":"no"}}`:                 named,
		`{"custom_info":{"source":"no"},"type":"Disk is full","source":"sql07","desc`:          named,
		`{"type":"Disk is full","source":"sql07","more":"` + strings.Repeat("x", 1<<20) + `"}`: named,
		`{"type":5,"source":{"a":1}}`: {}, `{"type`: {}, `["type"]`: {}, ``: {}, `Disk is full`: {},
	} {
		if name, host := Moogsoft.Title(strings.NewReader(text), nil); [2]string{name, host} != want {
			t.Errorf("%.80s: got %q on %q, want %q", text, name, host, want)
		}
	}
}

func TestAWebhooksMappingSaysWhereTheTitleIs(t *testing.T) {
	const event = `{"source":"SCOM","ticket":{"server":"sql07","title":"Disk is full"},"type":"incident"}`
	mapping := map[string]string{"source": "'SCOM'", "type": "'incident'"}
	if name, host := Listed.Title(strings.NewReader(event), mapping); name+host != "" {
		t.Errorf("got %q on %q from constants", name, host)
	}
	mapping["ticket.title"], mapping["ticket.server"] = " name", "event.source"
	if name, host := Listed.Title(strings.NewReader(event), mapping); name != "Disk is full" || host != "sql07" {
		t.Errorf("got %q on %q", name, host)
	}
}

func TestATitleIsReadFromABrokenRow(t *testing.T) {
	for text, want := range map[string]string{
		`{"id":"1","name":"Disk is full","netbioscomputername":"SQL07","principalname":"sql07.contoso.com","severity":2,"lastm`: "sql07.contoso.com",
		`{"Name":"Disk is full","PrincipalName":null,"MonitoringObjectDisplayName":"C:"}`:                                       "C:",
	} {
		if name, host := RowTitle(strings.NewReader(text)); name != "Disk is full" || host != want {
			t.Errorf("%s: got %q on %q", text, name, host)
		}
	}
}
