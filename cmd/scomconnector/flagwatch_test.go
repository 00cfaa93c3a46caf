package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestARepeatedFlagWarnsUnlessItsHelpAllowsIt(t *testing.T) {
	mayRepeat := regexp.MustCompile(`may be repeated|repeat it`)
	for _, c := range commands() {
		for _, part := range append([]command{c}, c.subcommands...) {
			if part.flags == nil {
				continue
			}
			fs := flag.NewFlagSet(part.name, flag.ContinueOnError)
			part.flags(fs)
			var said strings.Builder
			watchFlags(fs, &said)
			fs.VisitAll(func(f *flag.Flag) {
				for _, values := range [][2]string{{"a=1,x", "b=2,x"}, {"1", "0"}, {"1", "2"}, {"1s", "2s"}} {
					said.Reset()
					if f.Value.Set(values[0]) != nil {
						continue
					}
					if f.Value.Set(values[1]) == nil && (said.Len() == 0) != mayRepeat.MatchString(f.Usage) {
						t.Errorf("%s %s --%s twice: got %q", c.name, part.name, f.Name, &said)
					}
					return
				}
			})
		}
	}
}

func TestTheLastValueOfAFlagCountsAndNoValueIsShown(t *testing.T) {
	for line, want := range map[string]string{
		"--out s3cret FILE --out last":                     "warning: --out is given more than once: only the last value counts\n",
		"--out last --out last FILE":                       "",
		"--answer K=s3cret --answer K=2 FILE --out last":   "warning: --answer K is given more than once: only the last value counts\n",
		"--answer K=1 --answer L=2 --json FILE --out last": "",
		"FILE --api --json --out last":                     "warning: --json is taken as the value of --api, and not as a flag\n",
	} {
		var said strings.Builder
		var out *string
		c := command{name: "test", arg: "FILE", flags: func(fs *flag.FlagSet) action {
			out = fs.String("out", "", "")
			fs.String("api", "", "")
			fs.Var(pairsFlag{}, "answer", "")
			jsonFlag(fs)
			return func(terminal, string) error { return nil }
		}}
		if err := c.run(terminal{err: &said}, strings.Fields(line)); err != nil || *out != "last" || said.String() != want {
			t.Errorf("%s: got %v, %q and %q, want %q", line, err, *out, &said, want)
		}
	}
}

func TestARepeatedKeyOfANewDestinationWarns(t *testing.T) {
	for _, c := range []struct {
		flags destinationAdder
		want  string
	}{
		{destinationAdder{values: repeatedFlag{"Computers=fs1", "Computers=fs2"}}, "Computers is given more than once: only the last value counts\nhint: "},
		{destinationAdder{filter: new("true"), values: repeatedFlag{"Filter=false"}}, "warning: --set Filter replaces --filter\n"},
		{destinationAdder{address: "http://a", values: repeatedFlag{"Url=http://b"}}, "--set Url replaces --address"},
		{destinationAdder{name: "a", values: repeatedFlag{"Name=b"}}, "--set Name replaces --name"},
		{destinationAdder{values: repeatedFlag{"Type=slack"}}, "--set Type replaces the type"},
		{destinationAdder{values: repeatedFlag{"Mapping.text=name", `Mapping={"id": "id"}`}}, "--set Mapping replaces --set Mapping.text"},
		{destinationAdder{values: repeatedFlag{`Mapping={"a": "name"}`, "Mapping.a=host"}}, "--set Mapping.a replaces a value of --set Mapping"},
		{destinationAdder{values: repeatedFlag{"Mapping={a: name}", "Mapping.b=host"}}, "--set Mapping.b replaces a value of --set Mapping"},
		{destinationAdder{values: repeatedFlag{`Mapping={"a": "name"}`, "Mapping.a=name", "Mapping.b=host"}}, ""},
		{destinationAdder{values: repeatedFlag{"Password=env:P"}, secrets: repeatedFlag{"Password=file"}}, "--secret Password replaces --set Password"},
		{destinationAdder{secrets: repeatedFlag{"Headers.X-Key=a", "Headers.X-Key=b"}}, "Headers.X-Key is"},
		{destinationAdder{values: repeatedFlag{"Name=b", "Mapping.text=name", "Mapping.id=id", "Body=object", "Body=object"}}, ""},
		{destinationAdder{secrets: repeatedFlag{"s3cret=a", "s3cret=b"}}, ""},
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

func TestAQuotedAnswerForANewDestinationIsAskedForAgain(t *testing.T) {
	entry, err := settings.AddDestination([]byte("{}"), "webhook", "hook")
	if err != nil {
		t.Fatal(err)
	}
	a := destinationAdder{entry: entry}
	err = a.promptForKey(terminal{in: strings.NewReader("\"wrong\"\nright\n"), err: new(strings.Builder)}, nil, "Username", "a name")
	if text := string(entry.Text()); err != nil || !strings.Contains(text, `"Username": "right"`) {
		t.Errorf("got %v and %s", err, text)
	}
}

func TestTextBesideATokenOrKeyIsKeptWithAWarning(t *testing.T) {
	const line = "Bearer s3cret"
	var said strings.Builder
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(line), 0o600); err != nil {
		t.Fatal(err)
	}
	token, _ := readTokenFile(terminal{err: &said}, file)
	key, _ := secretInput{key: "ApiKey", file: file}.read(terminal{err: &said})
	if token != line || key != line || strings.Count(said.String(), "warning:") != 2 || strings.Contains(said.String(), "s3cret") {
		t.Errorf("got %q and %q, with:\n%s", token, key, &said)
	}
}
