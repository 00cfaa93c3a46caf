package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

func newDestinationAddCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add TYPE",
		Short: "add a destination on all nodes",
		Long: `Asks for what is missing, shows what would be sent, asks for confirmation, tests the destination
without paging anybody, and adds it. Secrets are typed without echo, or one is read from standard input with --yes;
they are stored encrypted, like an ntfy topic and an address that may have a key in its path. TYPE is one of these:

` + strings.Join(settings.TypeNames(), " ") + `

Without --filter, a pager gets a Filter for Critical alerts outside maintenance mode. With --yes, no test message or
test page is offered. If a value in a list contains a comma, write the list as JSON. To keep a secret in a file, give
--set RoutingKey=file:NAME, and put that file next to node.json on Primary and Secondary.`,
		Example: `  scomconnector destination add pagerduty --filter "severity == 'Error'"
  scomconnector destination add servicenow --set SyncBack=close,ticket
  scomconnector destination add email --address smtp://relay.contoso.com --set To=dba@contoso.com,web@contoso.com
  cat slack-address | scomconnector destination add slack --name ops --set HoldSeconds=300 --yes
  scomconnector destination add webhook --address https://events.contoso.com/scom --secret Headers.X-Key=key-file --yes`,
	}
	flags := cmd.Flags()
	var a destinationAdder
	flags.StringVar(&a.name, "name", "", "`NAME` of the destination (default: its type)")
	flags.StringVar(&a.address, "address", "", "`URL` of the destination; --url is that of a node")
	flags.Func("filter",
		"`FILTER` selects its alerts, instead of the shared Filter; an empty one selects all that pass the GlobalFilter",
		func(s string) error { a.filter = &s; return nil })
	flags.StringArrayVar(&a.values, "set", nil,
		"`KEY=VALUE` any other key of its entry, such as Username=scom or, for a list, SyncBack=close,ticket; may be repeated")
	flags.StringArrayVar(&a.secrets, "secret", nil,
		"`KEY[=FILE]` a secret to ask for, or to read from FILE, such as Headers.X-Key; may be repeated")
	return forcibleSettingsCommand(cmd, a.run)
}

// destinationAdder holds the flags and the state of one run of "destination add".
type destinationAdder struct {
	name, address   string
	filter          *string  // nil if --filter is not given; an empty filter selects all alerts
	values, secrets []string // --set KEY=VALUE, and --secret KEY[=FILE]

	entry      *settings.EntryBuilder // the new entry in the settings
	recipients []age.Recipient        // public keys for encrypting secrets; nil until the first secret
	stdinUsed  bool                   // a secret has been read from standard input
}

func (a *destinationAdder) run(ctx context.Context, t terminal, n *nodeClient, typ string, force bool) error {
	typ = strings.ToLower(typ)
	if typ == "moogsoft" { // the name that init uses for this type
		typ = settings.TypeLAM
	}
	if !slices.Contains(settings.TypeNames(), typ) {
		return usageError{fmt.Errorf("the type must be %s", human.List(settings.TypeNames(), "or"))}
	}
	if typ == settings.TypeLAM && a.filter != nil && *a.filter != "" {
		return usageError{errors.New(
			"a LAM with a Filter of its own needs entries in both MoogServers and Destinations: use config edit")}
	}

	current, err := n.Settings(ctx, 0)
	if err != nil {
		return err
	}
	name := cmp.Or(a.name, typ)
	a.entry, err = settings.AddDestination([]byte(current.Text), typ, name)
	if err != nil {
		return hintedError{
			err:  err,
			hint: "--name gives the new one another name; scomconnector secret set and config edit change an existing one",
		}
	}

	if a.filter != nil && typ != settings.TypeLAM {
		a.entry.Set("Filter", *a.filter)
	}
	a.values = lists.Map(a.values, a.entry.SpellAssignment)
	a.secrets = lists.Map(a.secrets, a.entry.SpellAssignment)
	a.warnOfRepeatedKeys(t, typ)
	if err := a.applyFlags(ctx, t, n); err != nil {
		return err
	}
	if err := a.promptForMissingKeys(ctx, t, n, typ); err != nil {
		return err
	}
	for key, secret := range a.entry.ClearSecrets() {
		if err := a.sealSecret(ctx, t, n, key, secret); err != nil {
			return err
		}
	}
	if !a.offerCatchAll(t, n, name) { // an outage of SCOM belongs to no team
		a.offerToDisableAlarms(t, n, name)
	}

	change := &settingsChange{
		node:         n,
		current:      current,
		name:         "destination " + name,
		text:         a.entry.Text(),
		force:        force,
		testsServers: true,
		generated:    true,
	}
	if err := change.computeDiff(ctx); err != nil {
		return err
	}
	if a.entry.ShowsTests() {
		change.finalTest = func() error { return a.offerTestMessage(ctx, t, n, force) }
	}
	err = change.apply(ctx, t)
	if err != nil && adviceToSetSecret.MatchString(err.Error()) {
		return hintedError{
			err: errors.New(rewriteSecretAdvice(err)),
			hint: "repeat the command with the right secret; give an optional one as in --secret ApiKey. " +
				"--address gives another Url. If you are sure, --force adds the destination",
		}
	}
	if err == nil && typ == settings.TypeLAM && !n.json {
		fmt.Fprintln(t.out, "To close alerts from Moogsoft, install the moobot (docs/moogsoft.md).")
	}
	if err == nil && a.entry.IsPager() && !a.entry.ShowsTests() {
		return a.offerTestPage(ctx, t, n)
	}
	return err
}

var adviceToSetSecret = regexp.MustCompile("`scomconnector secret set [^`]*`")

// rewriteSecretAdvice returns the error's text with "destination add" in place of the advice to run
// "secret set", which needs an existing destination.
func rewriteSecretAdvice(err error) string {
	return adviceToSetSecret.ReplaceAllString(err.Error(), "`scomconnector destination add`")
}

// applyFlags copies --address, --set and --secret into the entry. Its own errors quote no values,
// because a secret may have been given in the wrong place.
func (a *destinationAdder) applyFlags(ctx context.Context, t terminal, n *nodeClient) error {
	if a.address != "" {
		a.entry.Set(a.entry.AddressKey, a.address)
	}
	for _, pair := range a.values {
		key, value, is := strings.Cut(pair, "=")
		if !is {
			return usageError{errors.New("--set needs a key and a value, such as HoldSeconds=300")}
		}
		a.entry.Set(key, value)
	}

	// Check these keys before the user has to type a secret.
	for _, key := range []string{a.entry.AddressKey, "Filter"} {
		if err := a.entry.Check(key); err != nil && a.entry.Has(key) {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}

	for _, pair := range a.secrets {
		key, file, _ := strings.Cut(pair, "=")
		if !a.entry.IsSecret(key) {
			return usageError{errors.New(
				"--secret needs the key of a secret that this type has, such as RoutingKey or Headers.X-Key")}
		}
		source := t
		if file != "" {
			content, err := settings.ReadBounded(file, maxSecretBytes)
			if err != nil {
				return hintedError{
					err:  fmt.Errorf("the file of --secret %s cannot be read, or is too large", key),
					hint: "after = comes the name of a file, and not the secret itself",
				}
			}
			source.in = strings.NewReader(string(content))
		}
		if err := a.promptUntilValid(source, key, func() error {
			return a.readAndSealSecret(ctx, source, n, key, file != "")
		}); err != nil {
			return err
		}
	}
	return nil
}

func (a *destinationAdder) promptForMissingKeys(ctx context.Context, t terminal, n *nodeClient, typ string) error {
	product := settings.ProductName(typ)
	syncBack := "Shall SCOM follow when people resolve or acknowledge in " + product +
		", and get the incident's number? That needs read access there."
	if a.entry.OffersSyncBack() && n.offerStep(t, syncBack, false) {
		a.entry.Set("SyncBack", "close,acknowledge,ticket")
	}

	for key, accepted := a.entry.NextMissingKey(); key != ""; key, accepted = a.entry.NextMissingKey() {
		if hint := a.entry.Hint(key); hint != "" && isTerminal(t.in) {
			fmt.Fprintln(t.err, hint)
		}
		if err := a.promptUntilValid(t, key, func() error { return a.promptForKey(ctx, t, n, key, accepted) }); err != nil {
			return err
		}
	}

	a.proposePagerFilter(t, n)
	return nil
}

// proposePagerFilter gives a pager without a Filter the recommended one, unless the user declines.
func (a *destinationAdder) proposePagerFilter(t terminal, n *nodeClient) {
	if !a.entry.IsPager() || a.entry.Has("Filter") {
		return
	}
	c, _ := a.entry.Parse("") // errors are reported when the change is validated
	filter := proposedFilter(c.Filter)
	question := "Proposed Filter: " + v1.OneLine(filter) +
		"\nPage only for errors (Critical in SCOM) outside maintenance mode?"
	if !n.asksOptionalSteps(t) || n.offerStep(t, question, true) {
		a.entry.Set("Filter", filter)
	}
}

// pagerFilter is the Filter that the manual recommends for a pager.
const pagerFilter = "severity == 'Error' and !inMaintenance"

// proposedFilter returns the Filter to propose for a new pager. It includes the shared Filter,
// because a destination's own Filter replaces the shared one.
func proposedFilter(shared string) string {
	if shared == "" {
		return pagerFilter
	}
	if strings.Contains(shared, "//") { // it may end with a comment
		shared += "\n"
	}
	return "(" + shared + ") and " + pagerFilter
}

// promptUntilValid calls prompt until the key's value is valid. Without a terminal it calls prompt
// only once, and the value is checked later with the whole entry.
func (a *destinationAdder) promptUntilValid(t terminal, key string, prompt func() error) error {
	for {
		undo := a.entry.Checkpoint()
		if err := prompt(); err != nil || !isTerminal(t.in) {
			return err
		}
		invalid := a.entry.Check(key)
		if invalid == nil {
			return nil
		}
		fmt.Fprintf(t.err, "%s. Try again, or press Enter to stop.\n", v1.OneLine(invalid.Error()))
		undo()
	}
}

func (a *destinationAdder) promptForKey(ctx context.Context, t terminal, n *nodeClient, key, accepted string) error {
	if a.entry.IsSecret(key) {
		return a.readAndSealSecret(ctx, t, n, key, false)
	}
	for line := bufio.NewScanner(t.in); t.canPrompt(); {
		fmt.Fprintf(t.err, "Enter the %s (%s): ", a.entry.Label(key), accepted)
		line.Scan() // the end of the input is an empty answer
		answer := strings.TrimSpace(line.Text())
		if answer == "" {
			break
		}
		if !settings.InQuotes(answer) {
			a.entry.Set(key, answer)
			return nil
		}
		fmt.Fprintln(t.err, "Type it without quotation marks.")
	}
	return hintedError{
		err:  fmt.Errorf("nothing was changed: %s is missing", key),
		hint: fmt.Sprintf("add --set %s=... (accepted: %s)", key, accepted),
	}
}

func (a *destinationAdder) readAndSealSecret(
	ctx context.Context, t terminal, n *nodeClient, key string, fromFile bool,
) error {
	if err := a.loadRecipients(ctx, t, n); err != nil { // before the user has to type the secret
		return err
	}

	switch {
	case fromFile, isTerminal(t.in):
	case a.stdinUsed:
		return hintedError{
			err:  fmt.Errorf("nothing was changed: %s is missing", key),
			hint: "standard input holds only one secret: add --secret " + key + "=FILE",
		}
	default:
		a.stdinUsed = true
	}

	// A key is usually pasted, so it is not typed a second time, as a password is. With --yes the
	// prompt always comes twice, because scripts that drive a terminal expect that.
	secret, err := secretInput{
		key:       key,
		prompt:    "Enter the " + a.entry.Label(key),
		typeTwice: n.yes || strings.HasSuffix(key, "Password"),
	}.readRequired(t)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return a.sealSecret(ctx, t, n, key, secret)
}

func (a *destinationAdder) sealSecret(ctx context.Context, t terminal, n *nodeClient, key, secret string) error {
	if err := a.loadRecipients(ctx, t, n); err != nil {
		return err
	}
	sealed, err := settings.SealForSecretSet(secret, a.recipients...)
	a.entry.SetSecret(key, secret, sealed)
	return err
}

func (a *destinationAdder) loadRecipients(ctx context.Context, t terminal, n *nodeClient) (err error) {
	if a.recipients == nil {
		a.recipients, _, err = fetchRecipients(ctx, t, n)
	}
	return err
}

// offerCatchAll offers to give a new pager only the alerts that the other pagers do not select, and
// reports whether the user has accepted.
func (a *destinationAdder) offerCatchAll(t terminal, n *nodeClient, name string) bool {
	teams := a.entry.PossibleTeams()
	if len(teams) == 0 {
		return false
	}
	question := fmt.Sprintf("Make %s the catch-all, which gets only the alerts that are not for %s?",
		v1.OneLine(name), v1.OneLine(human.List(teams, "or")))
	if !n.offerStep(t, question, false) {
		return false
	}
	a.entry.Set(normalise.UnlessKey, strings.Join(teams, ","))
	return true
}

// offerToDisableAlarms offers to turn off the connector's own alarms for a new pager, if an earlier
// one of the same type already gets them. It does nothing if the user has set that key.
func (a *destinationAdder) offerToDisableAlarms(t terminal, n *nodeClient, name string) {
	first := a.entry.EarlierPagerWithAlarms()
	if first == "" {
		return
	}
	question := fmt.Sprintf("Destination %s already gets the connector's own alarms, such as an outage of SCOM or of another destination.\n"+
		"Turn those alarms off for %s?", v1.OneLine(first), v1.OneLine(name))
	if n.offerStep(t, question, false) {
		a.entry.Set(settings.AlarmsKey, "false")
	}
}

// offerTestMessage offers to post a test message to a chat. It runs before the change is applied,
// because afterwards a wrong URL would look healthy until the first alert.
func (a *destinationAdder) offerTestMessage(ctx context.Context, t terminal, n *nodeClient, force bool) error {
	if !n.offerStep(t, "Send a test message now?", true) {
		return nil
	}
	c, d, node := a.newDestination(ctx, n)
	if err := doctor.PostTestEvent(ctx, c, d, node); err != nil {
		fmt.Fprintf(t.err, "warning: the test message from this machine has failed: %s\n",
			v1.OneLine(rewriteSecretAdvice(err)))
		if force {
			return nil
		}
		return n.confirmWith(t, "Add the destination anyway? [y/N]", "y", "yes")
	}
	fmt.Fprintln(t.out, "The test message was accepted: check that it has arrived.")
	return nil
}

// offerTestPage offers to page a pager that has been added. It does not if this machine cannot read the
// pager's secrets.
func (a *destinationAdder) offerTestPage(ctx context.Context, t terminal, n *nodeClient) error {
	page, err := doctor.NewTestPage(a.newDestination(ctx, n))
	if isPossible := err == nil; isPossible && n.offerStep(t, testPageQuestion(page), false) {
		return runTestPage(ctx, t, page)
	}
	return nil
}

// newDestination returns the settings with the new destination, for a test from this machine.
func (a *destinationAdder) newDestination(
	ctx context.Context, n *nodeClient,
) (_ *settings.Cluster, _ settings.Destination, node string) {
	local := cmp.Or(n.localNode, &settings.Node{NodeID: "an operator's machine"})
	c, _ := a.entry.Parse(local.Dir) // the change has already been validated
	c.Dial = envOf(ctx).Dial
	all := c.AllDestinations()
	return c, all[len(all)-1], local.NodeID
}
