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
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/tokens"
	"scomconnector/poller/kit/retry"
)

// surveyCall queries a member about its tokens, secrets, settings file and failed handshakes.
const (
	surveyCall     rpc.Call[rpc.None, surveyResponse] = "survey"
	surveyInterval                                    = 5 * time.Second
)

type surveyResponse struct {
	Warnings      []string              `json:"warnings,omitempty"`
	Handshakes    []v1.FailedHandshakes `json:"handshakes,omitempty"`
	TokenProblems map[string]string     `json:"tokenProblems,omitempty"` // see tokens.Files.Problems
	FileAdvice    string                `json:"fileAdvice,omitempty"`    // set if the settings file has an edit that is not in use
	// The fingerprints are nil in a response to a witness, which receives only the resulting
	// warnings from the leader.
	Fingerprints         tokens.Fingerprints `json:"prints,omitzero"`
	OperatorFingerprints map[uint16]bool     `json:"operators,omitempty"`

	startCount uint64 // identifies the member's process
}

// survey collects the facts that each member has only about itself, so that any node's status can
// show them. It is safe for concurrent use.
type survey struct {
	node *node

	mu        sync.Mutex                // guards the fields below
	responses map[string]surveyResponse // by member, this node included
	// operatorFingerprints covers every operator token that the Primary or the Secondary has had.
	// They copy the set from each other, so that it survives the restart of one. If both restart
	// together, a former token that the witness still accepts causes no warning.
	operatorFingerprints map[uint16]bool
	secretsErr           error          // why the leader would be unable to use the settings after a restart
	memberKeys           []v1.MemberKey // set on the leader, if any secret is sealed
}

func newSurvey(n *node) *survey {
	s := &survey{node: n, responses: map[string]surveyResponse{}, operatorFingerprints: map[uint16]bool{}}
	surveyCall.Serve(n.peers, s.serve)
	return s
}

// run queries this node and all reachable members until ctx ends.
func (s *survey) run(ctx context.Context) {
	for range retry.Every(ctx, surveyInterval) {
		v := s.node.coord.View()
		s.checkLeaderSecrets(ctx, v.Leading)
		for _, m := range v.Members {
			if m.NodeID == v.NodeID || m.InContact() {
				s.queryMember(ctx, m)
			}
		}
	}
}

// checkLeaderSecrets checks that the leader could still read its secrets after a restart, because
// it works with the values that it read earlier. A standby's own status reports its unreadable
// secrets.
func (s *survey) checkLeaderSecrets(ctx context.Context, leading bool) {
	var secretsErr error
	var keys []v1.MemberKey
	if cfg, err := s.node.settings.Get(); err == nil && leading {
		secretsErr = cfg.CheckReadable()
		if len(cfg.SealedSecrets()) > 0 {
			keys = s.node.cluster.PublicKeys(ctx)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.secretsErr = secretsErr
	s.memberKeys = keys
}

func (s *survey) queryMember(ctx context.Context, m cluster.MemberView) {
	resp, err := surveyCall.Request(ctx, s.node.peers, m.NodeID, rpc.None{})
	if err != nil {
		return // keep the last response
	}

	resp.startCount = m.StartCount
	s.mu.Lock()
	defer s.mu.Unlock()
	s.responses[m.NodeID] = resp
	if m.Role != cluster.Witness {
		maps.Copy(s.operatorFingerprints, resp.OperatorFingerprints)
		for _, p := range resp.Fingerprints[tokens.OperatorKey] {
			s.operatorFingerprints[p] = true
		}
	}
}

func (s *survey) serve(ctx context.Context, _ rpc.None) (surveyResponse, error) {
	n := s.node
	node := s.node.opts.Node
	resp := surveyResponse{
		Warnings:      n.tokens.Warnings(node.NodeID),
		Handshakes:    n.handshakes.Failures(),
		TokenProblems: n.tokens.Problems(),
	}
	_, resp.FileAdvice = n.settingsFile.compare(n.coord.View())
	if warning := n.dataLoss.warning(); warning != "" {
		resp.Warnings = append(resp.Warnings, warning)
	}
	if _, err := node.Etcd.Password.Resolve(); err != nil && node.Coordination == "etcd" {
		resp.Warnings = append(resp.Warnings,
			fmt.Sprintf("%s would be unable to use etcd after a restart: Etcd.Password: %v", node.NodeID, err))
	}
	cfg, _ := n.settings.Get() // nil without usable settings, which the status reports
	if cfg != nil {
		for _, conflict := range cfg.PasswordConflicts() {
			resp.Warnings = append(resp.Warnings, fmt.Sprintf("on %s, %s", node.NodeID, conflict))
		}
	}
	if pki.IsReplacingAuthority(node.ClusterTls.CaFile) {
		resp.Warnings = append(resp.Warnings,
			fmt.Sprintf("%s trusts more than one CA, so the old certificates are still valid: "+
				"once all nodes have new ones, remove the old CA from %s", node.NodeID, node.ClusterTls.CaFile))
	}

	// The cluster ID is the salt.
	if slices.Contains(node.LeaderCandidates(), rpc.Caller(ctx)) && n.state.ClusterID() != "" {
		resp.Fingerprints = n.tokens.Fingerprints(n.failover.Secrets.Fingerprint)
		s.mu.Lock()
		defer s.mu.Unlock()
		resp.OperatorFingerprints = maps.Clone(s.operatorFingerprints)
	}
	return resp, nil
}

// fillSnapshot adds the responses of the reachable members to snapshot, and reports whether their
// callback tokens differ.
func (s *survey) fillSnapshot(snapshot *health.Snapshot) (callbacksDiffer bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// With a PipelineBlocker, the status already reports that the leader cannot work.
	if s.secretsErr != nil && snapshot.View.Leading && snapshot.PipelineBlocker.Cause == "" {
		snapshot.CredentialWarnings = append(snapshot.CredentialWarnings,
			fmt.Sprintf("%s would be unable to use the settings after a restart: %v", snapshot.View.NodeID, s.secretsErr))
	}
	for _, key := range s.memberKeys {
		if key.Replaced {
			snapshot.CredentialWarnings = append(snapshot.CredentialWarnings,
				key.Node+" still uses the secret.key that the other node has replaced: run scomconnector secret rotate there")
		}
	}

	var members []tokens.Member
	snapshot.EditedFiles = map[string]string{}
	for _, m := range snapshot.View.Members {
		resp := s.responses[m.NodeID]
		if resp.startCount != m.StartCount || m.Fault != "" {
			continue
		}
		snapshot.CredentialWarnings = append(snapshot.CredentialWarnings, resp.Warnings...)
		snapshot.FailedHandshakes = append(snapshot.FailedHandshakes, resp.Handshakes...)
		for _, key := range slices.Sorted(maps.Keys(resp.TokenProblems)) {
			snapshot.UnusableTokens = append(snapshot.UnusableTokens,
				health.UnusableToken{Node: m.NodeID, Key: key, Reason: resp.TokenProblems[key]})
		}
		snapshot.EditedFiles[m.NodeID] = resp.FileAdvice
		if resp.Fingerprints != nil {
			members = append(members, tokens.Member{
				Node:         m.NodeID,
				IsWitness:    m.Role == cluster.Witness,
				Fingerprints: resp.Fingerprints,
			})
		}
	}
	snapshot.CredentialWarnings = append(snapshot.CredentialWarnings, tokens.Compare(members, s.operatorFingerprints)...)
	return tokens.CallbacksDiffer(members)
}
