package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"filippo.io/age"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
)

// secretSetResult is the output of secret set --json.
type secretSetResult struct {
	testedChange
	Keys         []string `json:"keys"`         // the settings' keys that were changed
	EncryptedFor []string `json:"encryptedFor"` // node IDs
}

// secretSet changes a secret on all nodes. It encrypts the secret locally, so that the secret does
// not travel to the node in plain text.
func secretSet(ctx context.Context, t terminal, n *nodeClient, key string, force bool) error {
	if strings.EqualFold(strings.TrimSpace(key), "Etcd.Password") {
		return hintedError{
			err:  errors.New("the key Etcd.Password is in each node's node.json, which the cluster does not share"),
			hint: "on each node, write what scomconnector secret seal prints into node.json, and restart the node",
		}
	}

	current, err := n.Settings(ctx, 0)
	if err != nil {
		return err
	}
	fields, err := settings.FindSecretFields([]byte(current.Text), key)
	if err != nil {
		return hintedError{
			err: err,
			hint: "name one of these, or a secret's key that is not set yet, such as Destinations[NAME].Headers.X-Key; " +
				"scomconnector destination add adds a new destination with its secret",
		}
	}

	recipients, nodes, err := fetchRecipients(ctx, t, n)
	if err != nil {
		return err
	}
	proxies, err := planProxies(ctx, t, n, []byte(current.Text), fields)
	if err != nil {
		return err
	}
	if !n.json {
		printSecretPlan(t, slices.Concat(fields, proxies.fields), nodes)
	}
	if err := n.confirm(t, "Change it on all nodes?"); err != nil {
		return err
	}

	secret, err := readNewSecret(t, fields[0].Key)
	if err != nil {
		return err
	}
	sealed, err := settings.SealForSecretSet(secret, recipients...)
	if err != nil {
		return err
	}
	for i := range fields {
		fields[i].Reference = sealed
	}
	if err := proxies.setPassword(ctx, n, sealed); err != nil {
		return err
	}
	fields = append(fields, proxies.fields...)

	result := secretSetResult{EncryptedFor: nodes}
	result.Keys = lists.Map(fields, func(field settings.SecretField) string { return field.Key })
	text := settings.WithSecrets([]byte(current.Text), fields)
	preview := n.previewAndWarn(ctx, t, text)
	if !n.json {
		printMoves(t.out, preview.Moves)
	}
	n.ForcesSettings = force
	if len(preview.Warnings)+len(preview.Moves) > 0 { // the user may have pasted the wrong secret
		if err := n.confirm(t, "Change it anyway?"); err != nil {
			return err
		}
		n.ForcesSettings = force || !n.yes
	}

	result.Tests, err = n.testServers(ctx, t, text, force)
	if err != nil {
		return err
	}
	result.SettingsApplied, err = n.applySettings(ctx, t, text, current.Version, 0)
	if err != nil {
		return err
	}

	diff, _ := settings.Diff([]byte(current.Text), text) // the node has already parsed both texts
	for _, warning := range diff.Notes {
		fmt.Fprintf(t.err, "warning: %s\n", v1.OneLine(warning))
	}
	// The preview lacks the changed receivers if it has failed.
	if !n.json && len(preview.Moves) == 0 {
		printMoves(t.out, result.Moves)
	}
	if slices.ContainsFunc(result.Tests, func(s v1.ServerTest) bool { return s.Result == v1.TestRejected }) {
		advice := rejectedSecretAdvice(fields)
		return n.printResult(t, result,
			fmt.Sprintf("Version %d is in use, with the new secret. But that secret was rejected: %s.", result.Version, advice))
	}
	return n.printResult(t, result, fmt.Sprintf("Version %d is in use, with the new secret.", result.Version))
}

// rejectedSecretAdvice returns the remedy for a rejected secret. It mentions a lockout, because a
// server rejects a locked account in the same way as a wrong secret.
func rejectedSecretAdvice(fields []settings.SecretField) string {
	const advice = "check it. If it is right, the account may have to be unlocked"
	if slices.ContainsFunc(fields, settings.SecretField.IsScomPassword) {
		return advice + "; then run scomconnector try scom --unlocked"
	}
	return advice
}

// accountProxies lists the ProxyUrls that use a SCOM server's account, and so get its new password
// too.
type accountProxies struct {
	key    string // the settings' key of the SCOM password
	fields []settings.SecretField
}

// planProxies finds the ProxyUrls that need the changed SCOM password too, and warns about those
// that cannot be changed. It queries the node, because only a node can read the account in a
// ProxyUrl.
func planProxies(
	ctx context.Context, t terminal, n *nodeClient, text []byte, changed []settings.SecretField,
) (accountProxies, error) {
	i := slices.IndexFunc(changed, settings.SecretField.IsScomPassword)
	if i < 0 {
		return accountProxies{}, nil
	}
	plan := accountProxies{key: changed[i].Key}
	all, err := n.ProxyPasswords(ctx, v1.ProxyPasswordOrder{Key: plan.key})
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
		plan.fields = append(plan.fields, found[0])
	}
	return plan, nil
}

var errProxiesChanged = hintedError{
	err:  errors.New("nothing was changed: a ProxyUrl or a node has changed meanwhile"),
	hint: "repeat this command",
}

// setPassword has the node put the sealed password into each ProxyUrl, and stores the results in
// the fields' Reference.
func (a accountProxies) setPassword(ctx context.Context, n *nodeClient, sealed string) error {
	if len(a.fields) == 0 {
		return nil
	}
	all, err := n.ProxyPasswords(ctx, v1.ProxyPasswordOrder{Key: a.key, Password: sealed})
	if err != nil {
		return err
	}
	for i, field := range a.fields {
		j := slices.IndexFunc(all, func(p v1.ProxyPassword) bool { return p.Key == field.Key && p.Reference != "" })
		if j < 0 {
			return errProxiesChanged
		}
		a.fields[i].Reference = all[j].Reference
	}
	return nil
}

// fetchRecipients returns the public keys to encrypt for, and the nodes that own them. It warns
// about nodes whose key is unknown.
//
// Without Tls, an attacker on the network could swap these keys. The manual therefore says to run
// the command on a node or over HTTPS.
func fetchRecipients(
	ctx context.Context, t terminal, n *nodeClient,
) (recipients []age.Recipient, nodes []string, err error) {
	members, err := n.PublicKeys(ctx)
	if err != nil {
		return nil, nil, err
	}

	var seenKeys, keyless, unreachable []string
	for _, member := range members {
		if member.Replaced {
			fmt.Fprintf(t.err,
				"warning: %s still uses a key that the other node has replaced, so that key opens the new secret: "+
					"first run scomconnector secret rotate there\n", v1.OneLine(member.Node))
		}
		recipient, err := settings.ParseRecipient(member.PublicKey)
		switch {
		case member.Unanswered != "":
			unreachable = append(unreachable, fmt.Sprintf("the key of %s is unknown (%s)", member.Node, member.Unanswered))
		case err != nil:
			keyless = append(keyless, fmt.Sprintf("%s has no usable key: %s", member.Node, member.Fault))
		case slices.Contains(seenKeys, member.PublicKey):
			nodes = append(nodes, member.Node)
		default:
			recipients = append(recipients, recipient)
			nodes = append(nodes, member.Node)
			seenKeys = append(seenKeys, member.PublicKey)
		}
	}

	if len(keyless) > 0 {
		return nil, nil, hintedError{
			err: fmt.Errorf("nothing was changed:\n%s", strings.Join(keyless, "\n")),
			hint: "on each of these nodes, run scomconnector secret keygen as root or administrator, " +
				"or let the service's account read the key file; then repeat this command",
		}
	}
	if len(recipients) == 0 {
		return nil, nil, hintedError{
			err:  fmt.Errorf("nothing was changed:\n%s", strings.Join(unreachable, "\n")),
			hint: "start the Primary or the Secondary, and repeat this command",
		}
	}
	for _, s := range unreachable {
		fmt.Fprintf(t.err,
			"warning: %s. Unless it has the same %s as %s, it cannot decrypt the new secret and is not ready for failover: "+
				"run scomconnector secret set once it is reachable. A node that is not installed yet gets that key from its join file.\n",
			v1.OneLine(s), settings.SecretKeyFileName, v1.OneLine(nodes[0]))
	}
	return recipients, nodes, nil
}

func printSecretPlan(t terminal, fields []settings.SecretField, nodes []string) {
	fmt.Fprintf(t.out, "The new secret is encrypted for %s, and set in:\n", v1.OneLine(strings.Join(nodes, " and ")))
	for _, field := range fields {
		previous := ""
		switch scheme, _, _ := strings.Cut(field.Reference, ":"); scheme {
		case "":
			previous = ", which is not set yet"
		case "file", "env":
			previous = ", instead of " + field.Reference
		}
		fmt.Fprintf(t.out, "  %s\n", v1.OneLine(field.String()+previous))
	}
}
