package api

import "net/http"

// MemberHeader lets nodes that cannot connect on the cluster port exchange the identity of their
// clusters through /healthz.
const MemberHeader = "X-Scomconnector-Member"

func (s *server) healthz(w http.ResponseWriter, r *http.Request) {
	if header := r.Header.Get(MemberHeader); header != "" && s.deps.ExchangeMemberHeader != nil {
		w.Header().Set(MemberHeader, s.deps.ExchangeMemberHeader(header, hostOf(r.RemoteAddr)))
	}
	s.writeProbeResult(w, r, "alive", s.deps.LivenessProblems())
}

func (s *server) readyz(w http.ResponseWriter, r *http.Request) {
	s.writeProbeResult(w, r, "ready", s.deps.ReadinessProblems())
}

// writeProbeResult responds with 200 if there are no reasons for failure, and otherwise with 503.
// Only clients with read access get the reasons.
func (s *server) writeProbeResult(w http.ResponseWriter, r *http.Request, healthyText string, reasons []string) {
	if len(reasons) == 0 {
		writeText(w, http.StatusOK, healthyText)
		return
	}
	if !s.mayRead(r) {
		reasons = []string{"not " + healthyText}
	}
	writeText(w, http.StatusServiceUnavailable, reasons...)
}

func (s *server) status(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.deps.Status())
}

func (s *server) leader(w http.ResponseWriter, _ *http.Request) {
	if s.deps.IsLeader() {
		writeText(w, http.StatusOK, "leader")
		return
	}
	writeText(w, http.StatusServiceUnavailable, "not the leader")
}
