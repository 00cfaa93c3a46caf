package daemon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/daemon/tokens"
	"scomconnector/poller/kit/retry"
)

// surveyCall asks a member about its tokens, secrets and failed handshakes. Releases up to 854f264 give no answer, and are not judged.
const (
	surveyCall  rpc.Call[rpc.None, surveyAnswer] = "survey"
	surveyEvery                                  = 5 * time.Second
)

type surveyAnswer struct {
	Warnings   []string              `json:"warnings,omitempty"`
	Handshakes []v1.FailedHandshakes `json:"handshakes,omitempty"`
	// The fingerprints are nil for a witness, which gets only the outcome, with the leader's warnings.
	Prints    tokens.Prints   `json:"prints,omitzero"`
	Operators map[uint16]bool `json:"operators,omitempty"`

	start uint64 // of the member's process
}

// survey collects what each member knows only about itself, so that any node's status has all of it.
type survey struct {
	node *node

	mu      sync.Mutex              // guards what follows
	answers map[string]surveyAnswer // by member, this node included
	// operators has the fingerprint of each operator token that Primary or Secondary has had. They copy it from each other, so that it
	// outlives the restart of one.
	// If both restart together, no warning names a former token that the witness still holds and accepts.
	operators map[uint16]bool
	unopened  error          // why the leader would be unable to use the settings after a restart
	keys      []v1.MemberKey // known to the leader, if any secret is sealed
}

func newSurvey(n *node) *survey {
	s := &survey{node: n, answers: map[string]surveyAnswer{}, operators: map[uint16]bool{}}
	surveyCall.Serve(n.peers, s.serve)
	return s
}

// run asks all members in contact until ctx ends.
func (s *survey) run(ctx context.Context) {
	for range retry.Every(ctx, surveyEvery) {
		v := s.node.coord.View()
		s.openSecrets(ctx, v.Leading)
		for _, m := range v.Members {
			if m.NodeID == v.NodeID || m.Present() {
				s.ask(ctx, m)
			}
		}
	}
}

// openSecrets tries what the next start will need, since a leader works with what it has read earlier. A standby has a finding for that.
func (s *survey) openSecrets(ctx context.Context, leading bool) {
	var unopened error
	var keys []v1.MemberKey
	if cfg, err := s.node.settings.Now(); err == nil && leading {
		unopened = cfg.Unreadable()
		if len(cfg.SealedSecrets()) > 0 {
			keys = s.node.cluster.PublicKeys(ctx)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unopened, s.keys = unopened, keys
}

func (s *survey) ask(ctx context.Context, m cluster.MemberView) {
	a, err := surveyCall.Ask(ctx, s.node.peers, m.NodeID, rpc.None{})
	if err != nil {
		return // the last answer of that process holds
	}
	a.start = m.Start
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[m.NodeID] = a
	if m.Role != cluster.Witness {
		maps.Copy(s.operators, a.Operators)
		for _, p := range a.Prints[tokens.Operator] {
			s.operators[p] = true
		}
	}
}

func (s *survey) serve(ctx context.Context, _ rpc.None) (surveyAnswer, error) {
	n, own := s.node, s.node.opts.Node
	a := surveyAnswer{Warnings: n.tokens.Warnings(own.NodeID), Handshakes: n.handshakes.Failed()}
	if _, err := own.Etcd.Password.Resolve(); err != nil && own.Coordination == "etcd" {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s would be unable to use etcd after a restart: Etcd.Password: %v", own.NodeID, err))
	}
	cfg, _ := n.settings.Now() // nil without usable settings, which is a finding
	for _, e := range own.ExpiringClientCertificates(cfg) {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s %s of %s is valid only until %s: renew it", e.Key, e.Path, own.NodeID, e.At.Format(time.DateOnly)))
	}
	if cfg != nil {
		for _, conflict := range cfg.PasswordConflicts() {
			a.Warnings = append(a.Warnings, fmt.Sprintf("on %s, %s", own.NodeID, conflict))
		}
	}
	if pki.Replacing(own.ClusterTls.CaFile) {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s trusts more than one CA, so the old certificates are still valid: "+
			"once all nodes have new ones, remove the old CA from %s", own.NodeID, own.ClusterTls.CaFile))
	}
	if slices.Contains(own.Workers(), rpc.Caller(ctx)) && n.live.ClusterID() != "" { // the id is the salt
		a.Prints = n.tokens.Prints(n.failover.Fingerprint)
		s.mu.Lock()
		defer s.mu.Unlock()
		a.Operators = maps.Clone(s.operators)
	}
	return a, nil
}

// describe adds what the members in contact have answered, and reports whether their callback tokens differ.
func (s *survey) describe(in *health.Snapshot) (callbacksDiffer bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unopened != nil && in.View.Leading && in.Trouble.Cause == "" { // with Trouble, the verdict says that it cannot even now
		in.Credentials = append(in.Credentials, fmt.Sprintf("%s would be unable to use the settings after a restart: %v", in.View.NodeID, s.unopened))
	}
	for _, key := range s.keys {
		if key.Replaced {
			in.Credentials = append(in.Credentials, key.Node+" still uses the secret.key that the other node has replaced: run scomconnector secret rotate there")
		}
	}
	var known []tokens.Member
	for _, m := range in.View.Members {
		a := s.answers[m.NodeID]
		if a.start != m.Start || m.Fault != "" {
			continue
		}
		in.Credentials, in.Handshakes = append(in.Credentials, a.Warnings...), append(in.Handshakes, a.Handshakes...)
		if a.Prints != nil {
			known = append(known, tokens.Member{Node: m.NodeID, Witness: m.Role == cluster.Witness, Prints: a.Prints})
		}
	}
	in.Credentials = append(in.Credentials, tokens.Compare(known, s.operators)...)
	return tokens.CallbacksDiffer(known)
}
