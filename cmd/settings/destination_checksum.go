package settings

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// Checksum covers the settings and secrets whose change may cure a destination that rejects posts.
// It leaves out the paths of files, which may differ between nodes. It is too short to reveal a
// secret, and is never 0.
func (d Destination) Checksum() uint16 {
	text := fmt.Append(nil, d.ReceiverChecksums(), d.Mapping)
	if e := d.entry; e != nil {
		text = fmt.Append(text, e.Url, e.CloseUrl, e.Accept, e.Body, e.WrapName, e.Username)
		text = fmt.Append(text, e.TokenUrl, e.TenantId, e.ClientId, e.Scope, e.Audience, e.Resource)
		secrets := []Secret{e.Password, e.ClientSecret, e.ApiKey, e.ProxyUrl}
		for _, named := range []map[string]Secret{e.Headers, e.BodySecrets} {
			for _, name := range slices.Sorted(maps.Keys(named)) {
				text = append(text, name...)
				secrets = append(secrets, named[name])
			}
		}
		for _, secret := range secrets {
			value, _ := secret.Resolve() // the destination's client reports an unreadable secret
			text = append(text, value...)
		}
	}
	sum := sha256.Sum256(text)
	return max(binary.BigEndian.Uint16(sum[:]), 1)
}
