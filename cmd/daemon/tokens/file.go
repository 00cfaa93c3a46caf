// Package tokens reads a node's API tokens from their files, and warns of problems with them.
// Package daemon passes the tokens to the API, and the warnings to the status. Read file.go first.
//
// Each node reads its own files, so a token stays valid until it is replaced on all nodes. The
// nodes compare fingerprints to find a node that was missed.
package tokens

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/cmd/settings"
)

// The keys of node.json that name the files.
const (
	OperatorKey = "Auth.OperatorTokenFile"
	CallbackKey = "Auth.CallbackTokenFile"
	ReadKey     = "Auth.ReadTokenFile"
	MuteKey     = "Auth.MuteTokenFile"
)

var keys = []string{OperatorKey, CallbackKey, ReadKey, MuteKey}

// Files holds one node's token files, by key. It is safe for concurrent use.
type Files map[string]*file

// New returns the files that auth names, without reading them.
func New(auth settings.Auth, log hclog.Logger) Files {
	files := Files{}
	for key, path := range map[string]string{
		OperatorKey: auth.OperatorTokenFile,
		CallbackKey: auth.CallbackTokenFile,
		ReadKey:     auth.ReadTokenFile,
		MuteKey:     auth.MuteTokenFile,
	} {
		if path != "" {
			files[key] = &file{path: path, log: log.With("key", key)}
		}
	}
	return files
}

// Open returns a function that reads the key's tokens, or nil if the key is not set. It fails if
// the file is unusable.
func (files Files) Open(key string) (api.TokenFunc, error) {
	f := files[key]
	if f == nil {
		return nil, nil
	}
	if _, _, err := f.read(); err != nil {
		return nil, fmt.Errorf("%s: read the token: %w", key, err)
	}
	return func() string {
		valid, _, err := f.read()
		if err != nil {
			return "" // Problems reports the error
		}
		return strings.Join(valid, "\n")
	}, nil
}

// Problems returns the reason for each unusable file, by key.
func (files Files) Problems() map[string]string {
	problems := map[string]string{}
	for key, f := range files {
		if _, _, err := f.read(); err != nil {
			problems[key] = err.Error()
		}
	}
	return problems
}

// Warnings reports the files that contain more than the token, or give a token more rights than it
// should have.
func (files Files) Warnings(node string) (out []string) {
	validByKey := map[string][]string{}
	for _, key := range keys {
		f := files[key]
		if f == nil {
			continue
		}
		valid, strayReason, err := f.read()
		if err != nil {
			continue // Problems reports the error
		}
		validByKey[key] = valid
		if settings.StrayTextWarning(valid[0]) != "" {
			out = append(out,
				fmt.Sprintf("%s of %s uses its whole first line as the token, although %s: leave only the token in that line of %s",
					key, node, settings.StrayTextWarning(valid[0]), f.path))
		}
		switch {
		case strayReason != "":
			out = append(out, fmt.Sprintf("%s of %s has a second line that is ignored, because %s: remove that line of %s, "+
				"and send only the first as the token", key, node, strayReason, f.path))
		case len(valid) > 1:
			out = append(out, fmt.Sprintf("%s of %s holds an old token, which is still accepted: remove the second line of %s "+
				`once no node's audit log has new "old token used" lines`, key, node, f.path))
		}
	}

	for _, pair := range separateTokens {
		shared := slices.ContainsFunc(validByKey[pair.weaker], func(token string) bool {
			return slices.Contains(validByKey[pair.stronger], token)
		})
		if !shared {
			continue
		}
		isOperatorsFile := pair.stronger == OperatorKey && files[pair.weaker].path == files[OperatorKey].path
		if !isOperatorsFile { // the check of node.json warns of that
			out = append(out, fmt.Sprintf("%s of %s holds %s: give it a new token", pair.stronger, node, pair.effect))
		}
	}
	return out
}

// separateTokens lists the tokens that must differ, with the effect if they do not.
var separateTokens = []struct{ stronger, weaker, effect string }{
	{stronger: OperatorKey, weaker: CallbackKey, effect: "the callback token, so senders of close requests can change the settings"},
	{stronger: OperatorKey, weaker: MuteKey, effect: "the mute token, so whoever may mute can change the settings"},
	{stronger: MuteKey, weaker: ReadKey, effect: "the read token, so whoever may read can mute servers"},
}

// file is one token file. It is read for each request, so that a new token needs no restart. Its
// size and time cannot reveal a change, because two writes within one clock tick look the same.
type file struct {
	path string
	log  hclog.Logger

	mu        sync.Mutex // guards lastValid
	lastValid []string
}

// read returns the valid tokens. With an error it returns the last valid ones, which must not be
// accepted. strayReason is set if the second line is ignored.
func (f *file) read() (valid []string, strayReason string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	tokens, err := settings.ReadTokens(f.path)
	if err != nil {
		return f.lastValid, "", err
	}

	// Keep a second line that was a valid token until now, whatever it looks like. It is being
	// replaced.
	if reason := settings.StrayLineWarning(tokens); reason != "" && !slices.Contains(f.lastValid, tokens[1]) {
		tokens = tokens[:1]
		strayReason = reason
	}
	if f.lastValid != nil && !slices.Equal(tokens, f.lastValid) {
		f.log.Info("the token file has changed and was reloaded")
	}
	f.lastValid = tokens
	return tokens, strayReason, nil
}
