package email

import (
	"maps"
	"net/textproto"
	"slices"
	"sync"
	"time"
)

// maxDeferral is how long the mails for one recipient are retried, while the server accepts others.
// It outlasts greylisting. It is limited because an alert's close waits behind the retry, also for
// the other recipients, and because Postfix defers an unknown domain for ever.
const maxDeferral = 10 * time.Minute

// recipients remembers which recipients the server refuses, and who has a mail that is retried. Their
// keys are the addresses in angle brackets. It is safe for concurrent use.
type recipients struct {
	mu       sync.Mutex // guards all below
	refusals map[string]recipientRefusal
	served   map[fingerprint][]string
}

type recipientRefusal struct {
	reply *textproto.Error // the latest
	since time.Time
}

func (r recipientRefusal) isRetried() bool {
	return isTransient(r.reply) && time.Since(r.since) < maxDeferral
}

// servedWith returns the recipients that have got the mail at an earlier try.
func (r *recipients) servedWith(mail fingerprint) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.served[mail])
}

// record notes the result of a try: all recipients that have the mail, and the replies for the others.
// It returns a reply that needs another try, or nil.
func (r *recipients) record(mail fingerprint, served []string, refused map[string]*textproto.Error) (deferral *textproto.Error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	before := r.refusals
	r.refusals = map[string]recipientRefusal{}
	for address, reply := range refused {
		refusal := recipientRefusal{reply: reply, since: time.Now()}
		if earlier, isKnown := before[address]; isKnown {
			refusal.since = earlier.since
		}
		r.refusals[address] = refusal
		if refusal.isRetried() {
			deferral = reply
		}
	}

	// A mail that is parked or dropped never returns to remove its entry.
	if len(r.served) > maxServedMails {
		clear(r.served)
	}
	delete(r.served, mail)
	if deferral != nil {
		r.served[mail] = served
	}
	return deferral
}

// maxServedMails exceeds the number of events that a pipeline retries.
const maxServedMails = 2000

// rejected describes the recipients that get no mails.
func (r *recipients) rejected() (described []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(r.refusals)) {
		if refusal := r.refusals[address]; !refusal.isRetried() {
			described = append(described, address+": "+replyText(refusal.reply))
		}
	}
	return described
}
