package settings

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"scomconnector/publisher"
)

// Checksum covers the settings and secrets whose change may cure a destination that rejects posts.
// It leaves out the paths of files, which may differ between nodes. It is too short to reveal a
// secret, and is never 0. It is stored, so the text that it hashes must stay the same in later releases.
func (d Destination) Checksum() uint16 {
	text := fmt.Append(nil, d.ReceiverChecksums(), d.Mapping)
	if e := d.entry; e != nil {
		entry, _ := e.resolved(d.Stream, false) // the destination's client reports an unreadable secret
		proxy, _ := e.ProxyUrl.Resolve()
		text = fmt.Append(text, e.Url, proxy)
		for _, k := range typeNamed(e.Type).Keys {
			if v := entry.Values[k.Name]; k.Form != publisher.FormPath {
				text = fmt.Appendf(text, "{%s %v %v %t}%s",
					v.Text, v.Members, v.Statuses, v.IsSet, strings.Join(v.List, " "))
			}
		}
	}
	sum := sha256.Sum256(text)
	return max(binary.BigEndian.Uint16(sum[:]), 1)
}
