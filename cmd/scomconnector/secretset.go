package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"filippo.io/age"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// secretChanged is the result of secret set as JSON.
type secretChanged struct {
	testedChange
	Keys         []string `json:"keys"`
	EncryptedFor []string `json:"encryptedFor"`
}

// secretSet encrypts here and not in the node, so that the secret never crosses the network readable.
func secretSet(t terminal, n *nodeClient, key string, force bool) error {
	if strings.EqualFold(strings.TrimSpace(key), "Etcd.Password") {
		return hintedError{
			err:  errors.New("the key Etcd.Password is in each node's node.json, which the cluster does not share"),
			hint: "on each node, write what scomconnector secret seal prints into node.json, and restart the node",
		}
	}
	ctx := context.Background()
	current, err := n.Settings(ctx, 0)
	if err != nil {
		return err
	}
	places, err := settings.FindSecretFields([]byte(current.Text), key)
	if err != nil {
		return hintedError{
			err: err,
			hint: "name one of these, or a secret's key that is not set yet, such as Destinations[NAME].Headers.X-Key; " +
				"scomconnector destination add adds a new destination with its secret",
		}
	}
	to, nodes, err := publicKeys(t, n)
	if err != nil {
		return err
	}
	proxies, err := planProxies(t, n, []byte(current.Text), places)
	if err != nil {
		return err
	}
	if !n.json {
		printSecretPlan(t, slices.Concat(places, proxies.places), nodes)
	}
	if err := n.confirm(t, "Change it on all nodes?"); err != nil {
		return err
	}
	secret, err := askSecret(t, places[0].Key)
	if err != nil {
		return err
	}
	sealed, err := settings.SealForSecretSet(secret, to...)
	if err != nil {
		return err
	}
	for i := range places {
		places[i].Reference = sealed
	}
	if err := proxies.setPassword(n, sealed); err != nil {
		return err
	}
	places = append(places, proxies.places...)
	result := secretChanged{EncryptedFor: nodes}
	for _, p := range places {
		result.Keys = append(result.Keys, p.Key)
	}
	text := settings.WithSecrets([]byte(current.Text), places)
	preview := n.previewAndWarn(t, text)
	if !n.json {
		printMoves(t.out, preview.Moves)
	}
	if len(preview.Warnings)+len(preview.Moves) > 0 { // the person may have pasted another secret
		if err := n.confirm(t, "Change it anyway?"); err != nil {
			return err
		}
	}
	result.Tests, err = n.testServers(t, text, force)
	if err != nil {
		return err
	}
	result.SettingsApplied, err = n.applySettings(t, text, current.Version, 0)
	if err != nil {
		return err
	}
	diff, _ := settings.Diff([]byte(current.Text), text) // the node has parsed both
	for _, warning := range diff.Notes {
		fmt.Fprintf(t.err, "warning: %s\n", v1.OneLine(warning))
	}
	if !n.json && len(preview.Moves) == 0 { // the preview of an earlier release has none
		printMoves(t.out, result.Moves)
	}
	if slices.ContainsFunc(result.Tests, func(s v1.ServerTest) bool { return s.Result == v1.TestRejected }) {
		advice := rejectedSecretAdvice(places)
		return n.printResult(t, result, fmt.Sprintf("Version %d is in use, with the new secret. But that secret was rejected: %s.", result.Version, advice))
	}
	return n.printResult(t, result, fmt.Sprintf("Version %d is in use, with the new secret.", result.Version))
}

// rejectedSecretAdvice mentions a lockout, because a server rejects a locked account as it does a wrong secret.
func rejectedSecretAdvice(places []settings.SecretField) string {
	const advice = "check it. If it is right, the account may have to be unlocked"
	if slices.ContainsFunc(places, settings.SecretField.IsScomPassword) {
		return advice + "; then run scomconnector try scom --unlocked"
	}
	return advice
}

// accountProxies are the ProxyUrls that get a SCOM server's new password too.
type accountProxies struct {
	key    string // of that password
	places []settings.SecretField
}

// planProxies asks the node, since only a node can read the account in a ProxyUrl. It warns of those that must stay as they are.
func planProxies(t terminal, n *nodeClient, text []byte, changed []settings.SecretField) (accountProxies, error) {
	i := slices.IndexFunc(changed, settings.SecretField.IsScomPassword)
	if i < 0 {
		return accountProxies{}, nil
	}
	plan := accountProxies{key: changed[i].Key}
	all, err := n.ProxyPasswords(context.Background(), v1.ProxyPasswordOrder{Key: plan.key})
	if notFound(err) { // an earlier release, whose preview warns of the two passwords
		return plan, nil
	}
	if err != nil {
		return plan, err
	}
	for _, p := range all {
		if p.Unchanged != "" {
			fmt.Fprintf(t.err, "warning: %s is not changed, because %s\n", v1.OneLine(p.Key), v1.OneLine(p.Unchanged))
			continue
		}
		found, err := settings.FindSecretFields(text, p.Key)
		if err != nil {
			return plan, errProxiesChanged
		}
		plan.places = append(plan.places, found[0])
	}
	return plan, nil
}

var errProxiesChanged = hintedError{
	err:  errors.New("nothing was changed: a ProxyUrl or a node has changed meanwhile"),
	hint: "repeat this command",
}

// setPassword gives each place its new Reference.
func (a accountProxies) setPassword(n *nodeClient, sealed string) error {
	if len(a.places) == 0 {
		return nil
	}
	all, err := n.ProxyPasswords(context.Background(), v1.ProxyPasswordOrder{Key: a.key, Password: sealed})
	if err != nil {
		return err
	}
	for i, place := range a.places {
		j := slices.IndexFunc(all, func(p v1.ProxyPassword) bool { return p.Key == place.Key && p.Reference != "" })
		if j < 0 {
			return errProxiesChanged
		}
		a.places[i].Reference = all[j].Reference
	}
	return nil
}

// publicKeys are the keys to encrypt for, and whose they are. It warns of the nodes that do not answer.
// Without Tls, somebody on the network could swap these keys, so the manual says to run the command on a node or over HTTPS.
func publicKeys(t terminal, n *nodeClient) (to []age.Recipient, nodes []string, err error) {
	members, err := n.PublicKeys(context.Background())
	if notFound(err) {
		return nil, nil, hintedError{
			err:  errors.New("this node runs an earlier release, which has no secret set"),
			hint: "upgrade it, or name an upgraded node with --url",
		}
	}
	if err != nil {
		return nil, nil, err
	}
	var known, keyless, silent []string
	for _, m := range members {
		if m.Replaced {
			fmt.Fprintf(t.err, "warning: %s still uses a key that the other node has replaced, so that key opens the new secret: "+
				"first run scomconnector secret rotate there\n", v1.OneLine(m.Node))
		}
		r, err := settings.ParseRecipient(m.PublicKey)
		switch {
		case m.Unanswered != "":
			silent = append(silent, fmt.Sprintf("the key of %s is unknown (%s)", m.Node, m.Unanswered))
		case err != nil:
			keyless = append(keyless, fmt.Sprintf("%s has no usable key: %s", m.Node, m.Fault))
		case slices.Contains(known, m.PublicKey):
			nodes = append(nodes, m.Node)
		default:
			to = append(to, r)
			nodes = append(nodes, m.Node)
			known = append(known, m.PublicKey)
		}
	}
	if len(keyless) > 0 {
		return nil, nil, hintedError{
			err: fmt.Errorf("nothing was changed:\n%s", strings.Join(keyless, "\n")),
			hint: "on each of these nodes, run scomconnector secret keygen as root or administrator, " +
				"or let the service's account read the key file; then repeat this command",
		}
	}
	if len(to) == 0 {
		return nil, nil, hintedError{
			err:  fmt.Errorf("nothing was changed:\n%s", strings.Join(silent, "\n")),
			hint: "start or upgrade the Primary or the Secondary, and repeat this command",
		}
	}
	for _, s := range silent {
		fmt.Fprintf(t.err, "warning: %s. Unless it has the same %s as %s, it cannot decrypt the new secret and is not ready for failover: "+
			"run scomconnector secret set once it is reachable and upgraded. A node that is not installed yet gets that key from its join file.\n",
			v1.OneLine(s), settings.SecretKeyFileName, v1.OneLine(nodes[0]))
	}
	return to, nodes, nil
}

func printSecretPlan(t terminal, places []settings.SecretField, nodes []string) {
	fmt.Fprintf(t.out, "The new secret is encrypted for %s, and set in:\n", v1.OneLine(strings.Join(nodes, " and ")))
	for _, p := range places {
		was := ""
		switch scheme, _, _ := strings.Cut(p.Reference, ":"); scheme {
		case "":
			was = ", which is not set yet"
		case "file", "env":
			was = ", instead of " + p.Reference
		}
		fmt.Fprintf(t.out, "  %s\n", v1.OneLine(p.String()+was))
	}
}

// keepSecrets has a rollback keep what secret set has changed since, and says where it cannot.
func (p *settingsChange) keepSecrets(t terminal) error {
	r := settings.RollBackSecrets(append([][]byte{[]byte(p.current.Text)}, p.earlierTexts...))
	notes := t.out
	if p.node.json {
		notes = t.err
	}
	for _, place := range r.Kept {
		fmt.Fprintf(notes, "note: %s keeps the secret from secret set; --old-secrets undoes that too\n", v1.OneLine(place.String()))
	}
	for _, place := range r.Reverted {
		fmt.Fprintf(notes, "warning: %s gets its secret of version %d, because destination, address or account differ from those in use; "+
			"if it is outdated, run secret set for that key\n", v1.OneLine(place.String()), p.rollbackVersion)
	}
	for _, place := range r.Dropped {
		fmt.Fprintf(notes, "warning: the secret from secret set in %s is dropped: version %d does not have that key for this address and account\n",
			v1.OneLine(place.String()), p.rollbackVersion)
	}
	if len(r.Kept) == 0 {
		return nil
	}
	p.keptSecrets = true
	p.name, p.text = p.name+" with the new secrets", settings.WithSecrets(p.text, r.Kept)
	return p.computeDiff()
}
