package importer

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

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
// missing key is added. report includes the values that the operator must still supply. An error
// means that text is not a settings file, or that an answer cannot be used.
func Import(
	file string, text []byte, answers map[string]string, legacy LegacyState,
) (out []byte, report []Finding, err error) {
	text = certfile.Decode(text)
	root, fault := settings.ParseJSON(file, text)
	if fault != nil {
		return nil, nil, errors.New(fault.String())
	}
	if _, ok := root.Value.(*hujson.Object); !ok {
		return nil, nil, fmt.Errorf("%s: it must be one object: { ... }", file)
	}

	im := &importer{
		file:        file,
		text:        text,
		root:        &root,
		locations:   map[string]location{},
		secretNames: settings.SecretKeys(),
	}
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

// addFinding adds a finding about the key at path.
func (im *importer) addFinding(path string, open bool, format string, args ...any) {
	line := 0
	if p, ok := im.locations[path]; ok {
		line = 1 + bytes.Count(im.text[:p.commentAnchor.StartOffset], []byte("\n"))
	}
	im.report = append(im.report, Finding{Line: line, Key: path, Text: fmt.Sprintf(format, args...), Open: open})
}

// applyAnswers writes the operator's answers into the tree.
func (im *importer) applyAnswers(answers map[string]string) error {
	var errs []error
	for _, typed := range slices.Sorted(maps.Keys(answers)) {
		path := settings.SpellKey(typed)
		if im.isSecret(path) {
			if _, err := settings.ParseSecret(answers[typed], ""); err != nil && !strings.HasSuffix(path, ".ProxyUrl") {
				errs = append(errs, fmt.Errorf("answer for %s: %w (accepted: %s)", path, err, settings.AcceptedSecretForms))
				continue
			}
		}
		if err := im.set(path, answers[typed]); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (im *importer) isSecret(path string) bool {
	_, name, _ := splitKeyPath(path)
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
		im.addComment(path,
			"Moogsoft's connector had encrypted this, and no other program can read it; write env:NAME, file:PATH or plain:TEXT")
		if lam, ok := strings.CutSuffix(path, ".ProxyPassword"); ok && !im.usesProxy(lam) {
			continue // the old connector's file usually has an example LAM with a proxy
		}
		im.addFinding(path, true,
			"is encrypted, and only Moogsoft's connector can read it: say where the password is, env:NAME, file:PATH or plain:TEXT")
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
			im.addFinding(path+".MoogPublicKey", false,
				"copy %s to each node; if its path is different there, correct this key", settings.ClipRedacted(cert))
		}
	}
}

// reportDifferences reports the settings whose meaning has changed.
func (im *importer) reportDifferences() {
	if im.textOf("PollCriteriaDateFormat") != "" {
		im.addComment("PollCriteriaDateFormat", "not used: requests to SCOM have UTC times in ISO format")
		im.addFinding("PollCriteriaDateFormat",
			false, `is not used: requests to SCOM have UTC times in ISO format, where day and month cannot be confused; `+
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
