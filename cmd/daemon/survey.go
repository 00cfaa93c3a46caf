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
	surveyCall  rpc.Call[rpc.None, surveyResponse] = "survey"
	surveyEvery                                    = 5 * time.Second
)

type surveyResponse struct {
	Warnings   []string              `json:"warnings,omitempty"`
	Handshakes []v1.FailedHandshakes `json:"handshakes,omitempty"`
	// The fingerprints are nil for a witness, which gets only the outcome, with the leader's warnings.
	Fingerprints         tokens.Fingerprints `json:"prints,omitzero"`
	OperatorFingerprints map[uint16]bool     `json:"operators,omitempty"`

	start uint64 // of the member's process
}

// survey collects what each member knows only about itself, so that any node's status has all of it.
type survey struct {
	node *node

	mu        sync.Mutex                // guards what follows
	responses map[string]surveyResponse // by member, this node included
	// operators has the fingerprint of each operator token that Primary or Secondary has had. They copy it from each other, so that it
	// outlives the restart of one.
	// If both restart together, no warning names a former token that the witness still holds and accepts.
	operators map[uint16]bool
	unopened  error          // why the leader would be unable to use the settings after a restart
	keys      []v1.MemberKey // known to the leader, if any secret is sealed
}

func newSurvey(n *node) *survey {
	s := &survey{node: n, responses: map[string]surveyResponse{}, operators: map[uint16]bool{}}
	surveyCall.Serve(n.peers, s.serve)
	return s
}

// run asks all members in contact until ctx ends.
func (s *survey) run(ctx context.Context) {
	for range retry.Every(ctx, surveyEvery) {
		v := s.node.coord.View()
		s.openSecrets(ctx, v.Leading)
		for _, m := range v.Members {
			if m.NodeID == v.NodeID || m.InContact() {
				s.queryMember(ctx, m)
			}
		}
	}
}

// openSecrets tries what the next start will need, since a leader works with what it has read earlier. A standby has a finding for that.
func (s *survey) openSecrets(ctx context.Context, leading bool) {
	var unopened error
	var keys []v1.MemberKey
	if cfg, err := s.node.settings.Get(); err == nil && leading {
		unopened = cfg.CheckReadable()
		if len(cfg.SealedSecrets()) > 0 {
			keys = s.node.cluster.PublicKeys(ctx)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unopened = unopened
	s.keys = keys
}

func (s *survey) queryMember(ctx context.Context, m cluster.MemberView) {
	a, err := surveyCall.Request(ctx, s.node.peers, m.NodeID, rpc.None{})
	if err != nil {
		return // the last answer of that process holds
	}
	a.start = m.StartCount
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responses[m.NodeID] = a
	if m.Role != cluster.Witness {
		maps.Copy(s.operators, a.OperatorFingerprints)
		for _, p := range a.Fingerprints[tokens.OperatorKey] {
			s.operators[p] = true
		}
	}
}

func (s *survey) serve(ctx context.Context, _ rpc.None) (surveyResponse, error) {
	n := s.node
	own := s.node.opts.Node
	a := surveyResponse{Warnings: n.tokens.Warnings(own.NodeID), Handshakes: n.handshakes.Failures()}
	if _, err := own.Etcd.Password.Resolve(); err != nil && own.Coordination == "etcd" {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s would be unable to use etcd after a restart: Etcd.Password: %v", own.NodeID, err))
	}
	cfg, _ := n.settings.Get() // nil without usable settings, which is a finding
	for _, e := range own.ExpiringClientCertificates(cfg) {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s %s of %s is valid only until %s: renew it", e.Key, e.Path, own.NodeID, e.At.Format(time.DateOnly)))
	}
	if cfg != nil {
		for _, conflict := range cfg.PasswordConflicts() {
			a.Warnings = append(a.Warnings, fmt.Sprintf("on %s, %s", own.NodeID, conflict))
		}
	}
	if pki.IsReplacingAuthority(own.ClusterTls.CaFile) {
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s trusts more than one CA, so the old certificates are still valid: "+
			"once all nodes have new ones, remove the old CA from %s", own.NodeID, own.ClusterTls.CaFile))
	}
	if slices.Contains(own.LeaderCandidates(), rpc.Caller(ctx)) && n.live.ClusterID() != "" { // the id is the salt
		a.Fingerprints = n.tokens.Fingerprints(n.failover.Secrets.Fingerprint)
		s.mu.Lock()
		defer s.mu.Unlock()
		a.OperatorFingerprints = maps.Clone(s.operators)
	}
	return a, nil
}

// describe adds what the members in contact have answered, and reports whether their callback tokens differ.
func (s *survey) describe(in *health.Snapshot) (callbacksDiffer bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unopened != nil && in.View.Leading && in.PipelineBlocker.Cause == "" { // with Trouble, the verdict says that it cannot even now
		in.CredentialWarnings = append(in.CredentialWarnings, fmt.Sprintf("%s would be unable to use the settings after a restart: %v", in.View.NodeID, s.unopened))
	}
	for _, key := range s.keys {
		if key.Replaced {
			in.CredentialWarnings = append(in.CredentialWarnings,
				key.Node+" still uses the secret.key that the other node has replaced: run scomconnector secret rotate there")
		}
	}
	var known []tokens.Member
	for _, m := range in.View.Members {
		a := s.responses[m.NodeID]
		if a.start != m.StartCount || m.Fault != "" {
			continue
		}
		in.CredentialWarnings = append(in.CredentialWarnings, a.Warnings...)
		in.FailedHandshakes = append(in.FailedHandshakes, a.Handshakes...)
		if a.Fingerprints != nil {
			known = append(known, tokens.Member{Node: m.NodeID, IsWitness: m.Role == cluster.Witness, Fingerprints: a.Fingerprints})
		}
	}
	in.CredentialWarnings = append(in.CredentialWarnings, tokens.Compare(known, s.operators)...)
	return tokens.CallbacksDiffer(known)
}
