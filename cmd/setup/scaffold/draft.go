package scaffold

import (
	"bufio"
	"bytes"
	"cmp"
	"io"

	"scomconnector/cmd/settings"
)

// Draft holds the rendered settings for init --install, which adds tokens, secrets and certificates
// to them.
type Draft struct {
	Nodes    []DraftNode  `json:"Nodes"`    // the Primary first
	Settings []byte       `json:"Settings"` // SCOMConnectorConfig.json
	Secrets  []SecretFile `json:"Secrets"`
	Imported bool         `json:"Imported"`
	HTTPS    bool         `json:"HTTPS"`
	Notes    []string     `json:"Notes"` // remarks and remaining steps, for the operator

	Destination string `json:"Destination"` // copied from Options.Destination
}

// HasCA reports whether the nodes get certificates.
func (d *Draft) HasCA() bool { return len(d.Nodes) > 1 || d.HTTPS }

// DraftNode is a node of a Draft, with the text of its node.json.
type DraftNode struct {
	ID   string `json:"ID"`
	Host string `json:"Host"`
	Text []byte `json:"Text"`
}

// NewDraft renders the settings. thisHost is the default host of the Primary. If in is not nil,
// NewDraft prompts there for missing options.
func NewDraft(o Options, thisHost string, in io.Reader, out io.Writer) (*Draft, error) {
	if in != nil {
		if err := o.validateGiven(); err != nil {
			return nil, err
		}
		if err := promptForInstall(&o, thisHost, in, out); err != nil {
			return nil, err
		}
	}

	o.Primary = cmp.Or(o.Primary, thisHost)
	plan, err := newPlan(o)
	if err != nil {
		return nil, err
	}
	if o.ScomUser == "" && bytes.Contains(plan.Config, []byte(quote(settings.Placeholder))) {
		return nil, usageError(`init --install needs --scom-user DOMAIN\USER`)
	}

	draft := &Draft{
		Settings:    plan.Config,
		Secrets:     plan.Secrets,
		Imported:    o.Import != "",
		HTTPS:       !o.NoHTTPS,
		Destination: o.Destination,
	}
	for i := range plan.Machines {
		m := &plan.Machines[i]
		text, err := plan.nodeText(m)
		if err != nil {
			return nil, err
		}
		draft.Nodes = append(draft.Nodes, DraftNode{ID: m.ID, Host: m.Host, Text: text})
	}
	draft.Notes = plan.installNotes()
	return draft, nil
}

// installNotes returns the Notes of a Draft.
func (p *plan) installNotes() []string {
	var notes []string
	for _, f := range p.Findings {
		switch {
		case f.Open:
			notes = append(notes, "to do: "+f.String())
		case !f.Secret: // the installation prompts for secrets
			notes = append(notes, "imported: "+f.String())
		}
	}
	for _, name := range p.Mixed {
		notes = append(notes,
			name+` requires Windows authentication (Mixed mode), so its settings have "Auth": "windows". --auth chooses another.`)
	}
	if p.LostDomain() {
		notes = append(notes,
			"The SCOM account "+p.ScomUser+` has no domain. If a backslash was lost, the shell needs quotes: 'DOMAIN\user'.`)
	}
	return notes
}

// promptForInstall prompts for the options that init --install lacks. It skips the hosts of the
// nodes if the flags already describe the site, unless a user who will type the password is
// replacing an unfinished installation and no flag names the Secondary.
func promptForInstall(o *Options, thisHost string, in io.Reader, out io.Writer) error {
	q := prompter{in: bufio.NewScanner(in), out: out}
	namesNoNode := o.Primary+o.Secondary == ""
	guided := len(o.Scom) == 0 && (o.Import == "" || namesNoNode)
	startsOver := o.ReplacesUnfinishedInstall && o.UserTypesPassword && o.Secondary == ""
	asksForNodes := guided || startsOver

	if asksForNodes && o.Primary == "" {
		o.Primary = q.askOptional("Host name of this machine, as other machines know it (Enter: "+thisHost+")", checkHost)
	}
	if asksForNodes {
		q.askPartners(o)
	}
	if o.Import != "" {
		return q.err
	}

	if guided {
		q.askConsoles(o)
	}
	if o.ScomUser == "" {
		o.ScomUser = q.askRequired(`Account that reads SCOM, DOMAIN\user`, checkAccount)
	}
	isInteractive := q.hasAsked || o.UserTypesPassword
	if isInteractive && !o.HasLAM() {
		q.askDestination(o)
	}
	return q.err
}
