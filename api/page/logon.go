package page

import "time"

// Logon is the content of the logon page. Anybody may see it, so it shows nothing of the node.
type Logon struct {
	Next    string   // the path on this node that follows
	Outcome *Outcome // why the last attempt has failed; may be nil
}

// Logon renders the logon page.
func (p *Pages) Logon(l Logon) (string, error) { return p.execute(Frame{Zone: time.UTC}, "logon", l) }
