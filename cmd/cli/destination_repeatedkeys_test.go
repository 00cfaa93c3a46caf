package cli

import (
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestARepeatedKeyOfANewDestinationWarns(t *testing.T) {
	for _, c := range []struct {
		flags destinationAdder
		want  string
	}{
		{destinationAdder{values: []string{"Computers=fs1", "Computers=fs2"}}, "Computers is given more than once: only the last value counts\nhint: "},
		{destinationAdder{filter: new("true"), values: []string{"Filter=false"}}, "warning: --set Filter replaces --filter\n"},
		{destinationAdder{address: "http://a", values: []string{"Url=http://b"}}, "--set Url replaces --address"},
		{destinationAdder{name: "a", values: []string{"Name=b"}}, "--set Name replaces --name"},
		{destinationAdder{values: []string{"Type=slack"}}, "--set Type replaces the type"},
		{destinationAdder{values: []string{"Mapping.text=name", `Mapping={"id": "id"}`}}, "--set Mapping replaces --set Mapping.text"},
		{destinationAdder{values: []string{`Mapping={"a": "name"}`, "Mapping.a=host"}}, "--set Mapping.a replaces a value of --set Mapping"},
		{destinationAdder{values: []string{"Mapping={a: name}", "Mapping.b=host"}}, "--set Mapping.b replaces a value of --set Mapping"},
		{destinationAdder{values: []string{`Mapping={"a": "name"}`, "Mapping.a=name", "Mapping.b=host"}}, ""},
		{destinationAdder{values: []string{"Password=env:P"}, secrets: []string{"Password=file"}}, "--secret Password replaces --set Password"},
		{destinationAdder{secrets: []string{"Headers.X-Key=a", "Headers.X-Key=b"}}, "Headers.X-Key is"},
		{destinationAdder{values: []string{"Name=b", "Mapping.text=name", "Mapping.id=id", "Body=object", "Body=object"}}, ""},
		{destinationAdder{secrets: []string{"s3cret=a", "s3cret=b"}}, ""},
	} {
		var err error
		if c.flags.entry, err = settings.AddDestination([]byte("{}"), "webhook", "hook"); err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		c.flags.warnOfRepeatedKeys(terminal{err: &said}, "webhook")
		if !strings.Contains(said.String(), c.want) || (said.Len() == 0) != (c.want == "") {
			t.Errorf("%q, %q: got %q, want %q", c.flags.values, c.flags.secrets, &said, c.want)
		}
	}
}
