package poller

import "scomconnector/poller/kit/retry"

// TrySCOM ends the pause after a failed question to SCOM, so that the next one is asked now. It reports whether there was a pause.
// The channel has no buffer, so a try at another time does not shorten a later pause.
func (p *Pipeline) TrySCOM() bool { return retry.Wake(p.trySCOM) }

// TryLAM ends the pause while the destination is away, so that the next post is made now. It reports whether there was a pause.
// The channel has no buffer, so a try at another time does not shorten a later pause.
func (p *Pipeline) TryLAM() bool { return retry.Wake(p.tryLAM) }
