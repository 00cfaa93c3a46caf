package scaffold

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/importer"
)

// maxImportBytes limits the size of the file to import, which is usually about 3 KiB.
const maxImportBytes = 1 << 20

// importConfig converts the settings of Moogsoft's connector. A password that only that connector
// can decrypt becomes a reference to a file, which is added to p.Secrets.
func (p *plan) importConfig() error {
	text, err := settings.ReadBounded(p.Import, maxImportBytes)
	if err != nil {
		return fmt.Errorf("read the file to import: %w", err)
	}
	p.Past, err = importer.ReadLegacyState(p.Import, p.PollTime, p.LogConfig, p.Now)
	if err != nil {
		return err
	}

	// A first pass finds the encrypted passwords.
	answers := map[string]string{}
	p.Past.Api = p.Api
	_, firstFindings, err := importer.Import(p.Import, text, p.Answers, importer.LegacyState{Api: p.Api})
	if err != nil {
		return err
	}
	for _, finding := range firstFindings {
		if finding.Secret {
			name := importer.SecretFileName(finding.Key)
			answers[finding.Key] = "file:" + name
			p.Secrets = append(p.Secrets, SecretFile{
				File: name,
				What: "the password that the imported file has encrypted in " + finding.Key,
			})
		}
	}
	// The old connectors of a site often share a name, but ours must differ, because the name is
	// part of the signatures of a connector's alarms.
	if p.Name != "" {
		answers["ConnectorName"] = p.Name
	}
	maps.Copy(answers, p.Answers)

	config, findings, err := importer.Import(p.Import, text, answers, p.Past)
	if err != nil {
		return err
	}
	p.Findings = findings
	p.Config = config
	p.keepOldPort()
	p.admitOriginalMoobot()

	if len(p.Scom)+len(p.Lam) == 0 {
		return nil
	}
	return p.addServers(config)
}

// admitOriginalMoobot lists Moogsoft's servers in NoTokenFrom, because the script with which
// Moogsoft closes the imported connector's alerts sends no token.
func (p *plan) admitOriginalMoobot() {
	if len(p.NoTokenFrom) > 0 {
		return
	}
	imported, _ := settings.ParseCluster("", p.Config, settings.Options{})
	for _, lam := range imported.MoogServers {
		if u, err := url.Parse(lam.Address); err == nil && u.Hostname() != "" && p.LookUp != nil {
			p.NoTokenFrom = append(p.NoTokenFrom, p.LookUp(u.Hostname())...)
		}
	}
	slices.Sort(p.NoTokenFrom)
	p.NoTokenFrom = slices.Compact(p.NoTokenFrom)

	const reason = "Moogsoft's original moobot sends no token"
	finding := importer.Finding{Key: "MoogServers"}
	if len(p.NoTokenFrom) == 0 {
		finding.Text = "no LAM's IP address was found. " + reason + ": list moogfarmd's addresses in Auth.NoTokenFrom in node.json"
		finding.Open = true
	} else {
		finding.Text = fmt.Sprintf("%s, so %s may read and close without one. If moogfarmd has other addresses, "+
			"correct Auth.NoTokenFrom in node.json", reason, strings.Join(p.NoTokenFrom, ", "))
	}
	p.Findings = append(p.Findings, finding)
}

// addServers sets p.Config to the imported config, with the servers of --scom and --lam that it
// lacks.
func (p *plan) addServers(config []byte) error {
	imported, _ := settings.ParseCluster("", config, settings.Options{})
	known := map[string]bool{}
	for _, s := range imported.ScomServers {
		known[strings.ToLower(s.ScomAddressHost)] = true
	}
	for _, m := range imported.MoogServers {
		known[m.MoogUrl] = true
	}

	var scom, lam []string
	for _, s := range p.Scom {
		if !known[strings.ToLower(s)] {
			user := p.ScomAccount()
			scom = append(scom,
				fmt.Sprintf(`{"ScomAddressHost": %s, "Api": %s, "Domain": %s, "UserId": %s, "Password": "file:%s"}`,
					quote(s), quote(cmp.Or(p.Api, "rest")), quote(user.Domain), quote(user.Name), passwordFile))
		}
	}
	for _, l := range p.Lam {
		if !known[l] {
			lam = append(lam, fmt.Sprintf(`{"MoogUrl": %s}`, quote(l)))
		}
	}

	if len(scom) > 0 {
		p.Secrets = append(p.Secrets, SecretFile{
			File: passwordFile,
			What: "the password of the account that reads the added SCOM servers",
		})
	}
	var err error
	p.Config, err = importer.AddServers(config, scom, lam)
	return err
}
