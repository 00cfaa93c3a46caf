package importer

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/certfile"
)

// Finding is a note about the import for the operator.
type Finding struct {
	Line int // line in the imported text; 0 if there is none
	Key  string
	Text string
	// Open is set if the operator must supply a value before the result works like the original.
	Open bool
	// Secret is set if that value is a reference to a password or token.
	Secret bool
}

// String formats the finding as one line.
func (f Finding) String() string {
	s := f.Key + ": " + f.Text
	if f.Line > 0 {
		s = fmt.Sprintf("line %d: %s", f.Line, s)
	}
	return s
}

// Import converts the settings of Moogsoft's connector to a SCOMConnectorConfig.json. It keeps the
// text, replaces the values that cannot be used, and adds a comment at such changes. answers are
// the operator's values by key, such as "ScomServers[0].Password": "env:SCOM_PASSWORD", and a
// missing key is added. report includes what is still open. An error means that text is not a
// settings file, or that an answer cannot be used.
func Import(file string, text []byte, answers map[string]string, legacy LegacyState) (out []byte, report []Finding, err error) {
	text = certfile.Decode(text)
	root, fault := settings.ParseJSON(file, text)
	if fault != nil {
		return nil, nil, errors.New(fault.String())
	}
	if _, ok := root.Value.(*hujson.Object); !ok {
		return nil, nil, fmt.Errorf("%s: it must be one object: { ... }", file)
	}

	im := &importer{file: file, text: text, root: &root, locations: map[string]location{}, secretNames: settings.SecretKeys()}
	im.index("", &root)
	if err := im.applyAnswers(answers); err != nil {
		return nil, nil, err
	}
	if !legacy.Position.IsZero() {
		im.setInitialLookback(legacy.Position, legacy.now)
	}
	im.clearEncryptedSecrets()
	im.checkServers(legacy.Api)
	im.convertEventPolling(legacy.Position)
	im.reportDifferences()

	out = root.Pack()
	im.reportRemainingErrors(out)
	slices.SortStableFunc(im.report, func(a, b Finding) int { return a.Line - b.Line })
	return out, append(im.report, legacy.findings...), nil
}

// importer edits the syntax tree of the imported settings, and collects the findings.
type importer struct {
	file      string // name of the imported file, for messages
	text      []byte // the original text
	root      *hujson.Value
	locations map[string]location // by key path, such as "ScomServers[0].Password"
	report    []Finding
	// secretNames are the keys that hold passwords and tokens.
	secretNames []string
}

// location is where a key is in the syntax tree.
type location struct {
	value         *hujson.Value
	commentAnchor *hujson.Value // the node before which a comment goes: the key's name, or the list element itself
}

// index records the locations of all keys below v, whose key path is path.
func (im *importer) index(path string, v *hujson.Value) {
	switch c := v.Value.(type) {
	case *hujson.Object:
		for i := range c.Members {
			m := &c.Members[i]
			childPath := strings.TrimPrefix(path+"."+m.Name.Value.(hujson.Literal).String(), ".")
			im.locations[childPath] = location{value: &m.Value, commentAnchor: &m.Name}
			im.index(childPath, &m.Value)
		}
	case *hujson.Array:
		for i := range c.Elements {
			childPath := fmt.Sprintf("%s[%d]", path, i)
			im.locations[childPath] = location{value: &c.Elements[i], commentAnchor: &c.Elements[i]}
			im.index(childPath, &c.Elements[i])
		}
	}
}

// textOf returns the value of a key as text. It returns "" if the key is missing, null, an object
// or a list.
func (im *importer) textOf(path string) string {
	p, ok := im.locations[path]
	if !ok {
		return ""
	}
	lit, ok := p.value.Value.(hujson.Literal)
	if !ok || lit.Kind() == 'n' {
		return ""
	}
	return lit.String()
}

// addFinding adds a finding about the key at path.
func (im *importer) addFinding(path string, open bool, format string, args ...any) {
	line := 0
	if p, ok := im.locations[path]; ok {
		line = 1 + bytes.Count(im.text[:p.commentAnchor.StartOffset], []byte("\n"))
	}
	im.report = append(im.report, Finding{Line: line, Key: path, Text: fmt.Sprintf(format, args...), Open: open})
}

// addComment inserts a comment line before the key at path, if the key exists.
func (im *importer) addComment(path, text string) {
	p, ok := im.locations[path]
	if !ok {
		return
	}
	before := string(p.commentAnchor.BeforeExtra)
	indent := before[strings.LastIndexByte(before, '\n')+1:]
	if strings.TrimSpace(indent) != "" || !strings.Contains(before, "\n") {
		indent = ""
		before += "\n"
	}
	p.commentAnchor.BeforeExtra = hujson.Extra(before + "// import: " + text + "\n" + indent)
}

// applyAnswers writes the operator's answers into the tree.
func (im *importer) applyAnswers(answers map[string]string) error {
	var errs []error
	for _, path := range slices.Sorted(maps.Keys(answers)) {
		if im.isSecret(path) {
			if _, err := settings.ParseSecret(answers[path], ""); err != nil && !strings.HasSuffix(path, ".ProxyUrl") {
				errs = append(errs, fmt.Errorf("answer for %s: %w (accepted: %s)", path, err, settings.AcceptedSecretForms))
				continue
			}
		}
		if err := im.set(path, answers[path]); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// set sets the key at path to a string. It adds the key if only the last part of path is missing.
func (im *importer) set(path, value string) error {
	if p, ok := im.locations[path]; ok {
		switch p.value.Value.Kind() {
		case '{', '[':
			return fmt.Errorf("answer for %s: it is not a single value", path)
		}
		p.value.Value = hujson.String(value)
		return nil
	}

	parent, name, nested := cutLast(path)
	parentValue := im.root
	if nested {
		p, ok := im.locations[parent]
		if !ok {
			return fmt.Errorf("answer for %s: %s has no %s", path, im.file, parent)
		}
		parentValue = p.value
	}
	obj, ok := parentValue.Value.(*hujson.Object)
	if !ok || strings.ContainsAny(name, "[]") {
		return fmt.Errorf("answer for %s: %s has no such place", path, im.file)
	}

	before := hujson.Extra("\n")
	if n := len(obj.Members); n > 0 {
		before = indentOf(obj.Members[n-1].Name.BeforeExtra)
	}
	obj.Members = append(obj.Members, hujson.ObjectMember{
		Name:  hujson.Value{BeforeExtra: before, Value: hujson.String(name)},
		Value: hujson.Value{BeforeExtra: hujson.Extra(" "), Value: hujson.String(value)},
	})
	// Rebuild the index, because append may have moved the members that it points to.
	clear(im.locations)
	im.index("", im.root)
	return nil
}

func cutLast(path string) (parent, name string, nested bool) {
	i := strings.LastIndexByte(path, '.')
	if i < 0 {
		return "", path, false
	}
	return path[:i], path[i+1:], true
}

func (im *importer) isSecret(path string) bool {
	_, name, _ := cutLast(path)
	return slices.Contains(im.secretNames, name)
}

// clearEncryptedSecrets removes the passwords that only Moogsoft's connector can decrypt, and asks
// the operator for replacements.
func (im *importer) clearEncryptedSecrets() {
	for _, path := range slices.Sorted(maps.Keys(im.locations)) {
		value := im.textOf(path)
		if value == "" || !im.isSecret(path) {
			continue
		}
		isProxyAddress := strings.HasSuffix(path, ".ProxyUrl") && strings.Contains(value, "://")
		if _, err := settings.ParseSecret(value, ""); err == nil || isProxyAddress {
			continue
		}

		im.locations[path].value.Value = hujson.String("")
		im.addComment(path, "Moogsoft's connector had encrypted this, and no other program can read it; write env:NAME, file:PATH or plain:TEXT")
		if lam, ok := strings.CutSuffix(path, ".ProxyPassword"); ok && !im.usesProxy(lam) {
			continue // the old connector's file usually has an example LAM with a proxy
		}
		im.addFinding(path, true, "is encrypted, and only Moogsoft's connector can read it: say where the password is, env:NAME, file:PATH or plain:TEXT")
		im.report[len(im.report)-1].Secret = true
	}
}

func (im *importer) hasAddress(lam string) bool {
	return im.textOf(lam+".MoogUrl") != "" || im.textOf(lam+".MoogIp") != ""
}

func (im *importer) usesProxy(lam string) bool {
	return im.hasAddress(lam) && strings.EqualFold(strings.TrimSpace(im.textOf(lam+".IsProxyRequired")), "true")
}

// checkServers chooses the API for each SCOM server, and reports the LAMs that lack an address or
// need a certificate file.
func (im *importer) checkServers(requestedAPI string) {
	for i := 0; ; i++ {
		path := "ScomServers[" + strconv.Itoa(i) + "]"
		if _, ok := im.locations[path]; !ok {
			break
		}
		im.chooseAPI(path, requestedAPI)
	}

	for i := 0; ; i++ {
		path := "MoogServers[" + strconv.Itoa(i) + "]"
		if _, ok := im.locations[path]; !ok {
			break
		}
		if !im.hasAddress(path) {
			im.addComment(path, "this LAM has no address and is ignored; set MoogUrl, or MoogIp and MoogPort, or delete it")
			im.addFinding(path, true, "has no address and is ignored: set MoogUrl, or MoogIp and MoogPort, or delete it")
			continue
		}
		if cert := im.textOf(path + ".MoogPublicKey"); cert != "" {
			im.addFinding(path+".MoogPublicKey", false, "copy %s to each node; if its path is different there, correct this key", settings.ClipRedacted(cert))
		}
	}
}

// reportDifferences reports the settings whose meaning has changed.
func (im *importer) reportDifferences() {
	if im.textOf("PollCriteriaDateFormat") != "" {
		im.addComment("PollCriteriaDateFormat", "not used: requests to SCOM have UTC times in ISO format")
		im.addFinding("PollCriteriaDateFormat", false, `is not used: requests to SCOM have UTC times in ISO format, where day and month cannot be confused; `+
			`if a console rejects that, set CriteriaDateForm to "space"`)
	}
	if mb, err := strconv.ParseFloat(im.textOf("MaxPayloadSizeInMB"), 64); err == nil && mb > 1 {
		im.addFinding("MaxPayloadSizeInMB", false,
			"%g MB is more than Nginx accepts by default (client_max_body_size 1m): if a LAM returns 413, batches are halved; 1.0 avoids that", mb)
	}
}

// reportRemainingErrors validates the result, and reports the errors that no open finding covers
// yet.
func (im *importer) reportRemainingErrors(out []byte) {
	alreadyOpen := map[string]bool{}
	for _, f := range im.report {
		if f.Open {
			alreadyOpen[f.Key] = true
		}
	}
	c, faults := settings.ParseCluster("imported", out, settings.Options{})
	for _, f := range slices.Concat(faults, c.InvalidValues()) {
		if alreadyOpen[f.Key] {
			continue
		}
		im.addFinding(f.Key, true, "%s", f.Explanation())
	}
}

// maxStartDelay is the time that is allowed between the import and the first start. It is added to
// InitialLookback, which counts back from that start.
const maxStartDelay = 24 * time.Hour

// setInitialLookback sets InitialLookback so that the first start continues at the position of
// Moogsoft's connector.
func (im *importer) setInitialLookback(position, now time.Time) {
	if im.textOf("InitialLookback") != "" {
		return // the operator has set it
	}

	lookback := (now.Sub(position) + maxStartDelay + time.Hour - 1).Truncate(time.Hour)
	positionText := position.Format("2006-01-02 15:04Z")
	switch {
	case lookback <= settings.ClusterDefaults().InitialLookback:
		im.addFinding("InitialLookback", false, "Moogsoft's connector had read up to %s; the default of 24h reaches further back, if the first start is soon", positionText)
		return
	case lookback > settings.MaxLookback:
		lookback = settings.MaxLookback
		im.report = append(im.report, Finding{Key: "InitialLookback", Text: fmt.Sprintf(
			"is the longest possible, 168h; Moogsoft's connector had read up to %s, and by default SCOM has deleted alerts that were resolved before that. All open alerts are sent in any case", positionText)})
	default:
		im.report = append(im.report, Finding{Key: "InitialLookback", Text: fmt.Sprintf(
			"is set to %dh, so that a first start within a day continues where Moogsoft's connector stopped, %s; if the start is later, add that time. All open alerts are sent in any case", int(lookback.Hours()), positionText)})
	}

	if err := im.set("InitialLookback", fmt.Sprintf("%dh", int(lookback.Hours()))); err != nil {
		im.report = append(im.report, Finding{Key: "InitialLookback", Text: err.Error(), Open: true})
		return
	}
	im.addComment("InitialLookback", "Moogsoft's connector had read up to "+positionText+"; this is only for the first start")
}
