package normalise

import (
	"strings"
	"testing"
	"unicode/utf16"

	"scomconnector/poller/alert"
)

const switchKey = "00-1B-54-C2-10-80"

func TestWithoutAComputerTheObjectHasItsWholePath(t *testing.T) {
	const guid = "{1F3C8A52-7D0E-4B5C-9C55-0A1B2C3D4E5F}"
	for _, c := range []struct {
		what, path, display, name string
		host, object              string
		hostIsObjectName          bool
	}{
		{"a port", switchKey, "IF-12", "", "IF-12", "IF-12 (" + switchKey + ")", true},
		{"a key with colons", "00:1B:54:C2:10:80", "IF-12", "", "IF-12", "IF-12 (00:1B:54:C2:10:80)", true},
		{"a GUID and a number", guid + ";3", "PSR-1", "", "PSR-1", "PSR-1 (" + guid + ", 3)", true},
		{"a key that is a word of the name", "2", "Port 1/2", "", "Port 1/2", "Port 1/2 (2)", true},
		{"a key that ends like the name", "0012", "12", "", "12", "12 (0012)", true},
		{"a port named like a host", switchKey, "vlan.mgmt", "", "vlan.mgmt", "vlan.mgmt (" + switchKey + ")", true},
		{"a host from the internal name", "Rack 7", "eth0", "IF-3", "IF-3", "IF-3 (eth0, Rack 7)", true},
		{"a console's path", `Contoso Shop\Web tier`, "Web tier", "", "Web tier", "Web tier (Contoso Shop)", true},
		{"a very deep path", "a a;b;c;d;e;f;g", "Fan", "", "Fan", "Fan (a a, b, c, d, e, f;g)", true},
		{"a key as the host", "A4-1B-54-C2-10-80", "PORT-1.12", "", "A4-1B-54-C2-10-80", "PORT-1.12", false},
		{"a slot of such a host", switchKey + ";2", "IF-12", "", switchKey, "IF-12 (2)", false},
		{"no host", "Rack 7", "eth0", "", "unknown", "eth0 (Rack 7)", false},
		{"no name", "Rack 7", "", "", "unknown", "Rack 7", false},
		{"the switch itself", "", "sw-core1", "", "sw-core1", "", false},
		{"a path that is the object", "Order Processing", "Order Processing", "", "Order Processing", "", false},
		{"a computer below its short name", "srv01", "srv01.contoso.com", "", "srv01.contoso.com", "", false},
		{"a computer in a class", "Microsoft.Unix.ComputerGroup", "lx01.contoso.com", "", "lx01.contoso.com", "", false},
	} {
		a := alert.Alert{ObjectPath: c.path, ObjectDisplayName: c.display, ObjectName: c.name}
		host, object := HostOf(&a), ObjectOf(&a)
		if host != c.host || object != c.object {
			t.Errorf("%s: got %q: %q, want %q: %q", c.what, host, object, c.host, c.object)
		}
		if got := alert.HostIsObjectName(host, object); got != c.hostIsObjectName {
			t.Errorf("%s: got HostIsObjectName %t", c.what, got)
		}
	}
}

func TestAPortKeepsItsObjectWhateverMappingMakesOfTheHost(t *testing.T) {
	titled := &Shape{Append: func(dst []byte, e *Event) []byte { return append(dst, e.Object()...) }}
	for _, source := range []string{"host", "lower(host)", "path", "'Berlin'"} {
		port := alert.Alert{ObjectPath: switchKey, ObjectDisplayName: "IF-12"}
		got, err := compile(t, Config{Shape: titled, Mapping: map[string]string{"source": source}}).Append(nil, &port)
		if want := "IF-12 (" + switchKey + ")"; err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v, want %q", source, got, err, want)
		}
	}
}

func TestAParkedPortHasTheSameTitle(t *testing.T) {
	const event = `{"source":"IF-12","type":"Down","custom_info":{"scom":{"path":"` + switchKey + `","object":"IF-12"}}}`
	const row = `{"name":"Down","monitoringobjectpath":"` + switchKey + `","monitoringobjectdisplayname":"IF-12"}`
	const want = "Down on IF-12 (" + switchKey + ")"
	if got := alert.Title(MoogsoftShape.ReadTitle(strings.NewReader(event), nil)); got != want {
		t.Errorf("event: got %q, want %q", got, want)
	}
	if got := alert.Title(ReadRowTitle(strings.NewReader(row))); got != want {
		t.Errorf("row: got %q, want %q", got, want)
	}
}

func TestObjectsThatDifferBeyondATitlesLengthHaveDifferentTitles(t *testing.T) {
	long := strings.Repeat("語", 300)
	seen := map[string]bool{}
	for _, a := range []alert.Alert{
		{PrincipalName: "web01", ObjectDisplayName: long + "1"},
		{PrincipalName: "web01", ObjectDisplayName: long + "2"},
		{ObjectPath: long + "1", ObjectDisplayName: "IF-12"},
		{ObjectPath: long + "2", ObjectDisplayName: "IF-12"},
	} {
		object := ObjectOf(&a)
		if length := len(utf16.Encode([]rune(object))); length > alert.MaxTitleLength || seen[object] {
			t.Errorf("got %q with %d characters, want a new object that no title clips", object, length)
		}
		seen[object] = true
	}
}

func TestAnObjectThatIsItsOwnHostIsSelectedByThatName(t *testing.T) {
	for want, a := range map[string]alert.Alert{
		"Order Processing":          {ObjectDisplayName: "Order Processing"},
		"C:":                        {PrincipalName: "web01", ObjectDisplayName: "C:"},
		"IF-12 (" + switchKey + ")": {ObjectPath: switchKey, ObjectDisplayName: "IF-12"},
	} {
		if got := SelectableObject(&a); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
