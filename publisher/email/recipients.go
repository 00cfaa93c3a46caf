package email

import (
	"maps"
	"net/textproto"
	"slices"
	"sync"
	"time"
)

const (
	// maxBacklog limits the mails that wait for one recipient. Postfix defers an unknown domain for ever.
	maxBacklog = 1000
	// deferralGrace is how long the status does not show a deferred recipient. It outlasts greylisting.
	deferralGrace = 10 * time.Minute
)

// recipientReplies has the server's refusal of each recipient of one mail, or nil if it has accepted that address.
type recipientReplies map[string]*textproto.Error

func (r recipientReplies) hasAcceptance() bool {
	return slices.Contains(slices.Collect(maps.Values(r)), nil)
}

// recipients remembers the recipients that the server refuses while it accepts others. The mails for
// one that it defers wait here, and so are lost at a failover. In the pipeline's retry queue they would
// hold up the alert's later mails for everybody. It is safe for concurrent use.
type recipients struct {
	mu      sync.Mutex                   // guards refused and its values
	refused map[string]*refusedRecipient // by the address in angle brackets
}

type refusedRecipient struct {
	reply   *textproto.Error // the latest
	since   time.Time
	backlog [][]byte // whole mails, oldest first
}

// deferralOf returns the reply because of which a recipient has a backlog, or nil. Its next mail must
// join the backlog, or a close could overtake its alert.
func (r *recipients) deferralOf(address string) *textproto.Error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.refused[address]; known != nil && len(known.backlog) > 0 {
		return known.reply
	}
	return nil
}

// record notes the replies for a mail that somebody has got. text is nil for a test.
func (r *recipients) record(replies recipientReplies, text []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for address, reply := range replies {
		known := r.refused[address]
		if reply == nil {
			if known != nil && len(known.backlog) == 0 { // an overlapping mail may have begun one
				delete(r.refused, address)
			}
			continue
		}
		if known == nil {
			known = &refusedRecipient{since: time.Now()}
			r.refused[address] = known
		}
		known.reply = reply
		if isTransient(reply) && text != nil {
			known.backlog = append(known.backlog[max(len(known.backlog)+1-maxBacklog, 0):], text)
		}
	}
}

// withBacklog lists the recipients for which mails wait.
func (r *recipients) withBacklog() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.refused)), func(address string) bool {
		return len(r.refused[address].backlog) == 0
	})
}

// oldestMail returns the first mail of a recipient's backlog, or nil.
func (r *recipients) oldestMail(address string) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.refused[address]; known != nil && len(known.backlog) > 0 {
		return known.backlog[0]
	}
	return nil
}

// recordRetry notes the reply for the result of oldestMail, which is nil if the recipient has that mail.
func (r *recipients) recordRetry(address string, reply *textproto.Error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.refused[address]
	if reply != nil {
		known.reply = reply
	}
	if reply == nil || !isTransient(reply) {
		known.backlog = known.backlog[1:]
	}
	if reply == nil && len(known.backlog) == 0 {
		delete(r.refused, address)
	}
}

// rejected describes the recipients that get no mails.
func (r *recipients) rejected() (described []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(r.refused)) {
		known := r.refused[address]
		isLasting := len(known.backlog) > 0 && time.Since(known.since) >= deferralGrace
		if isLasting || !isTransient(known.reply) {
			described = append(described, address+": "+replyText(known.reply))
		}
	}
	return described
}
