package normalise

import (
	"strings"
	"testing"
)

func TestATitleIsReadFromWhatIsLeftOfAnEvent(t *testing.T) {
	named := [3]string{"Disk is full", "sql07"}
	for text, want := range map[string][3]string{
		`{"source":"sql07","type":"Disk is full","custom_info":{"type":"no"}}`:                            named,
		`{"custom_info":{"source":"no"},"type":"Disk is full","source":"sql07","desc`:                     named,
		`{"type":"Disk is full","source":"sql07","more":"` + strings.Repeat("x", 1<<20) + `"}`:            named,
		`{"source":"sql07","type":"Disk is full","custom_info":{"scom":{"object":"SQL07.contoso.com"}}}`:  named,
		`{"source":"sql07","type":"Offline","custom_info":{"scom":{"path":"sql07;SALES","object":"HR"}}}`: {"Offline", "sql07", "HR (SALES)"},
		`{"type":5,"source":{"a":1}}`: {}, `{"type`: {}, `["type"]`: {}, ``: {}, `Disk is full`: {},
	} {
		if name, host, object := MoogsoftShape.ReadTitle(strings.NewReader(text), nil); [3]string{name, host, object} != want {
			t.Errorf("%.80s: got %q on %q: %q, want %q", text, name, host, object, want)
		}
	}
}

func TestAWebhooksMappingSaysWhereTheTitleIs(t *testing.T) {
	const event = `{"source":"SCOM","ticket":{"server":"sql07","title":"Disk is full","item":"C:"},"type":"incident"}`
	mapping := map[string]string{"source": "'SCOM'", "type": "'incident'"}
	if name, host, object := ListedShape.ReadTitle(strings.NewReader(event), mapping); name+host+object != "" {
		t.Errorf("got %q on %q from constants", name, host)
	}
	mapping["ticket.title"], mapping["ticket.server"] = " name", "event.source"
	mapping["ticket.item"] = "displayName"
	if name, host, object := ListedShape.ReadTitle(strings.NewReader(event), mapping); name != "Disk is full" || host != "sql07" || object != "C:" {
		t.Errorf("got %q on %q: %q", name, host, object)
	}
}

func TestATitleIsReadFromABrokenRow(t *testing.T) {
	for text, want := range map[string][2]string{
		`{"id":"1","name":"Disk is full","netbioscomputername":"SQL07","principalname":"sql07.contoso.com","severity":2,"lastm`: {"sql07.contoso.com"},
		`{"Name":"Disk is full","PrincipalName":null,"MonitoringObjectDisplayName":"C:"}`:                                       {"C:"},
		`{"name":"Disk is full","monitoringobjectpath":"sql07.contoso.com","monitoringobjectdisplayname":"C:"}`:                 {"sql07.contoso.com", "C:"},
	} {
		if name, host, object := ReadRowTitle(strings.NewReader(text)); name != "Disk is full" || [2]string{host, object} != want {
			t.Errorf("%s: got %q on %q: %q", text, name, host, object)
		}
	}
}
