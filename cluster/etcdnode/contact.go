package etcdnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"scomconnector/cluster"
)

const (
	// maxRejectionAge is how long a rejected write is taken to predict that further writes fail.
	maxRejectionAge = 5 * time.Second
	// stalledRetryDelay is the pause between campaigns while etcd rejects writes.
	stalledRetryDelay = time.Second
)

// etcdContact tracks whether etcd responds to this node, why it does not, and whether it accepts
// writes. It is safe for concurrent use.
type etcdContact struct {
	cfg        Config
	log        hclog.Logger
	endpoints  func() []cluster.EtcdEndpoint
	lastCommit func() time.Time // when a commit of any node was last applied

	mu           sync.Mutex   // guards the fields below
	lastResponse time.Time    // when a quorum last responded; zero before the first response
	fault        contactFault // why there is no contact; zero while there is
	loggedFault  string       // text of the fault that was last logged
	rejections   writeRejections
}

// writeRejections tracks whether etcd rejects writes. The zero value means that it accepts them.
type writeRejections struct {
	stall      cluster.Stall // derived from the last rejection
	rejectedAt time.Time
	acceptedAt time.Time // when a write was last accepted
	fullSince  time.Time // since when an endpoint reports a full database; zero while none does
}

// contactFault explains to an operator why this node cannot take part in the cluster.
type contactFault struct {
	text          string
	advice        cluster.Advice
	needsOperator bool // the fault does not end by itself
}

func (f *contactFault) Error() string { return f.text }

// recordSuccess records that a quorum of etcd has responded with the expected content.
func (c *etcdContact) recordSuccess() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.loggedFault != "" {
		c.log.Info("etcd is reachable again")
		c.loggedFault = ""
	}
	c.lastResponse = time.Now()
	c.fault = contactFault{}
}

// recordResponse records that a quorum of etcd has responded, whatever the content.
func (c *etcdContact) recordResponse() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastResponse = time.Now()
}

// respondedWithin reports whether a quorum of etcd has responded within the last d.
func (c *etcdContact) respondedWithin(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.lastResponse.IsZero() && time.Since(c.lastResponse) < d
}

// isCurrent reports whether a quorum of etcd has responded within the lease's TTL.
func (c *etcdContact) isCurrent() bool { return c.respondedWithin(c.cfg.TTL) }

// hasLapsed reports whether etcd has responded before, but not within the lease's TTL.
func (c *etcdContact) hasLapsed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.lastResponse.IsZero() && time.Since(c.lastResponse) >= c.cfg.TTL
}

// currentFault returns why there is no contact, or the zero value if there is contact.
func (c *etcdContact) currentFault() contactFault {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fault
}

// recordFailure derives the current fault from err, and logs it if it has changed.
func (c *etcdContact) recordFailure(err error) {
	fault := contactFault{text: "etcd cannot be used: " + err.Error()}
	if explained, ok := errors.AsType[*contactFault](err); ok {
		fault = *explained
	} else if text := c.describeEndpointFaults(); text != "" {
		fault.text = text
	} else if f, ok := errors.AsType[Fault](err); ok {
		fault.text = "etcd cannot be used: " + f.Text
		fault.advice.Detail = f.Remedy
	} else if f := c.cfg.explainResponse(err); !f.IsZero() {
		fault.text = "etcd cannot be used: " + f.Text
		fault.advice.Detail = f.Remedy
	} else if c.allUnchecked() {
		fault.text = noResponseYet
	} else if isTransportError(err) {
		fault.text = c.noResponseText()
	}
	fault.advice.Impasse = cmp.Or(fault.advice.Impasse, cluster.ImpasseEtcdUnusable)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
	if fault.text != c.loggedFault && fault.text != noResponseYet {
		c.loggedFault = fault.text
		if fault.needsOperator {
			c.log.Error("this node cannot join the cluster", "reason", fault.text, "do", fault.advice.String())
		} else {
			c.log.Warn("this node cannot join the cluster yet", "reason", fault.text, "do", fault.advice.String())
		}
	}
}

// transientAdvice returns the advice for a state that ends by itself. detail says when it ends.
func transientAdvice(detail string, args ...any) cluster.Advice {
	return cluster.Advice{Impasse: cluster.ImpasseTransient, Detail: fmt.Sprintf(detail, args...)}
}

// noResponseText describes an etcd that does not respond, before the cause is known.
func (c *etcdContact) noResponseText() string {
	var urls []string
	for _, e := range c.endpoints() {
		urls = append(urls, e.URL)
	}
	return "etcd does not respond at " + strings.Join(urls, ", ")
}

// noResponseYet is the fault's text until the first health check has finished.
const noResponseYet = "etcd has not responded yet"

// allUnchecked reports whether no endpoint's health is known.
func (c *etcdContact) allUnchecked() bool {
	return !slices.ContainsFunc(c.endpoints(), func(e cluster.EtcdEndpoint) bool { return e.Fault != notChecked })
}

// describeEndpointFaults lists the faults of the endpoints. It returns "" if an endpoint works, or
// none has been checked.
func (c *etcdContact) describeEndpointFaults() string {
	var faults []string // distinct faults, in the order of their first occurrence
	urlsByFault := map[string][]string{}
	for _, e := range c.endpoints() {
		switch e.Fault {
		case "":
			return ""
		case notChecked:
			continue
		}
		if urlsByFault[e.Fault] == nil {
			faults = append(faults, e.Fault)
		}
		urlsByFault[e.Fault] = append(urlsByFault[e.Fault], e.URL)
	}
	if len(faults) == 0 {
		return ""
	}

	for i, f := range faults {
		faults[i] = strings.Join(urlsByFault[f], ", ") + ": " + f
	}
	return "etcd cannot be used: " + strings.Join(faults, "; ")
}

// rejectionRecorder wraps a kv, and records rejected writes. Renewing a lease is no write, so a
// leader that can commit nothing would otherwise seem healthy.
type rejectionRecorder struct {
	kv
	contact *etcdContact
}

func (k rejectionRecorder) Txn(ctx context.Context, when []txnCondition, then, orElse []txnOp) (txnResult, error) {
	out, err := k.kv.Txn(ctx, when, then, orElse)
	// Only a put counts, because a full etcd still accepts deletions.
	if slices.ContainsFunc(then, func(o txnOp) bool { return o.kind == opPut }) {
		k.contact.recordWrite(err)
	}
	return out, err
}

func (k rejectionRecorder) Grant(ctx context.Context, ttl time.Duration) (int64, time.Duration, error) {
	id, granted, err := k.kv.Grant(ctx, ttl)
	if err != nil { // a granted lease does not prove that the user may write
		k.contact.recordWrite(err)
	}
	return id, granted, err
}

// recordWrite records the result of a write. It ignores errors that are not rejections.
func (c *etcdContact) recordWrite(err error) {
	stall := stallForError(err, c.cfg)
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	rejections := &c.rejections
	switch {
	case err == nil:
		*rejections = writeRejections{acceptedAt: now}
	case stall.Text == "":
	default:
		stall.Since = now.UTC()
		if rejections.stall.Text == stall.Text && now.Sub(rejections.rejectedAt) < maxRejectionAge {
			stall.Since = rejections.stall.Since
		}
		rejections.stall = stall
		rejections.rejectedAt = now
	}
}

// stall returns why etcd rejects writes at present, or the zero value. A node that does not write
// detects a full etcd by its alarm. The alarm is only checked every few seconds, so a recently
// accepted write overrides it.
func (c *etcdContact) stall() cluster.Stall {
	full := slices.ContainsFunc(c.endpoints(), cluster.EtcdEndpoint.IsFull)
	applied := c.lastCommit()
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	rejections := &c.rejections
	if !applied.Before(rejections.rejectedAt) {
		if applied.After(rejections.acceptedAt) {
			rejections.acceptedAt = applied
		}
		rejections.stall = cluster.Stall{}
	}
	switch {
	case !full:
		rejections.fullSince = time.Time{}
	case rejections.fullSince.IsZero():
		rejections.fullSince = now
	}

	if rejections.stall.Text != "" && now.Sub(rejections.rejectedAt) < maxRejectionAge {
		return rejections.stall
	}
	if full && now.Sub(rejections.acceptedAt) > healthCheckInterval+attemptTimeout {
		s := stallForError(rpctypes.ErrNoSpace, c.cfg)
		s.Since = rejections.fullSince.UTC()
		return s
	}
	return cluster.Stall{}
}

// stallForError returns the Stall for an error that all further writes will get too, and the zero
// value for any other.
func stallForError(err error, cfg Config) cluster.Stall {
	kind := cluster.ImpasseEtcdDenied
	text := ""
	switch {
	case errors.Is(err, rpctypes.ErrNoSpace):
		kind = cluster.ImpasseEtcdFull
		text = "etcd accepts no writes: its database is full"
	case errors.Is(err, rpctypes.ErrPermissionDenied) && cfg.User == "":
		text = "etcd accepts no writes without a user"
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		text = fmt.Sprintf("etcd accepts no writes from user %q to the keys that begin with %s", cfg.User, cfg.Prefix)
	default:
		return cluster.Stall{}
	}
	return cluster.Stall{
		Impasse: kind,
		Text:    text,
		Remedy:  cluster.Advice{Impasse: kind, Detail: cfg.explainResponse(err).Remedy}.String(),
	}
}
