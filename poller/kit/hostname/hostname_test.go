package hostname

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAHostIsRefusedWithItsCause(t *testing.T) {
	for host, want := range map[string]string{
		"web01.contoso.com.":     "",
		"sql*_b-1":               "",
		"münchen01":              "",
		"10.1.2.3":               "",
		"fe80::1":                "",
		"":                       "is empty",
		strings.Repeat("x", 257): "257 bytes, and may have 256",
		"m\xfcnchen01":           "UTF-8",
		"web01,web02":            "an entry of its own",
		"web01 web02":            "an entry of its own",
		"web01|web02":            "an entry of its own",
		"web0?":                  "the only wildcard is *",
		"'web01'":                "quotation marks",
		"web01:5723":             "the port",
		"web01..":                "two dots",
		"^web01":                 "the character '^'",
		"web01\nweb02":           `the character '\n'`,
		"web\u201101":            `dash, the character '\u2011'; type a plain hyphen`,
		"web\u201301":            "type a plain hyphen",
		"web\u221201":            "type a plain hyphen",
		`CONTOSO\web01`:          "backslash",
	} {
		err := Check(host)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", host, err, want)
		}
	}
}

func TestEveryFormOfAListGivesTheSameHosts(t *testing.T) {
	want := []string{"web01.contoso.com", "db-02"}
	for form, text := range map[string]string{
		"lines":             "web01.contoso.com\ndb-02",
		"Notepad":           "\ufeffweb01.contoso.com \r\n\r\n\u00a0db-02\r\n",
		"Excel for the Mac": "web01.contoso.com\rdb-02\r",
		"comments":          "# wave 1, Tuesday\nweb01.contoso.com\n#web03\ndb-02\n",
		"repeats":           "web01.contoso.com\ndb-02\nWEB01.contoso.com\n",
		"one line":          `web01.contoso.com, "db-02"`,
		"one row":           "web01.contoso.com\tdb-02\n",
		"empty columns":     ";web01.contoso.com;;\n;;;\n;db-02;;\n",
		"a heading":         "Server name\nweb01.contoso.com\ndb-02\n",
		"a title":           "Patch night, wave 1\n\nHost\nweb01.contoso.com\ndb-02\n",
		"a table's title":   "January;;\nOwner;Server;Wave\nann;web01.contoso.com;1\nbob;db-02;2\n",
		"sep":               "sep=;\r\nHost;Path\r\nweb01.contoso.com;CN=a,OU=b,DC=c\r\ndb-02;CN=d,OU=e,DC=f\r\n",
		"copied cells":      "Owner\tNote\tHost\n\t\tweb01.contoso.com\nbob\t\"two\nlines\"\tdb-02\n",
		"another code page": "Host,Owner\nweb01.contoso.com,M\xfcller\ndb-02,19\" rack\n",
		"Format-Table":      "\r\nDisplayName      \r\n-----------      \r\nweb01.contoso.com\r\ndb-02            \r\n\r\n",
		"joined exports":    "\"Name\"\n\"web01.contoso.com\"\n\"Name\"\n\"db-02\"\n",
		"Export-Csv": "#TYPE Selected.Microsoft.ActiveDirectory.Management.ADComputer\r\n" +
			`"Enabled","Name","DNSHostName"` + "\r\n" + `"True","WEB01","web01.contoso.com"` + "\r\n" + `"True","db-02",` + "\r\n",
	} {
		if got, err := Parse(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q and the error %v, want %q", form, got, err, want)
		}
	}
}

func TestAServerWithTheNameOfAHeadingHidesNoOther(t *testing.T) {
	want := []string{"web01", "server", "db02"}
	if got, err := Parse(strings.Join(want, "\n")); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and the error %v, want %q", got, err, want)
	}
}

func TestAnAmbiguousListIsRefusedWithItsCause(t *testing.T) {
	for text, want := range map[string]string{
		"":                              "names no host",
		"#TYPE x\n\"Name\"\n":           "names no host",
		"PK\x03\x04\x14\x00":            "CSV UTF-8",
		"web01;ann\nweb02;bob\n":        "2 columns in line 1, and no heading",
		"web01\nweb02,web03\n":          "2 columns in line 2",
		"Hosts\nweb01,web02\n":          "more columns in line 2 than headings in line 1",
		"Host,Owner\nweb01,ann\n,bob\n": "no host in line 3",
		"Name,Server\nPayroll,web01\n":  "columns Name and Server of line 2",
	} {
		if got, err := Parse(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %q and the error %v, want %q", text, got, err, want)
		}
	}
}

func TestAListKeepsItsEntriesApartInJSON(t *testing.T) {
	list := NewList("a,b", "", "c\xffd")
	text, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	var got List
	if err := json.Unmarshal(text, &got); err != nil || got != list || got.Len() != 3 {
		t.Errorf("%s: got %q and the error %v, want the three entries", text, got.Names(), err)
	}
}

func TestAnEmptyListInJSONIsRefused(t *testing.T) {
	for _, text := range []string{`{"Hosts": []}`, `{"Hosts": null}`} {
		var order struct{ Hosts List }
		if err := json.Unmarshal([]byte(text), &order); !strings.Contains(fmt.Sprint(err), "is empty") {
			t.Errorf("%s: got %v, want a refusal", text, err)
		}
	}
}
