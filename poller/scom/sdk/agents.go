package sdk

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
)

// agentList lists SCOM's Windows agents, and the management servers that they may report to. Only
// SCOM's administrators may read these lists.
type agentList struct {
	Servers []json.RawMessage `json:"servers"`
	Agents  []agent           `json:"agents"`
}

// agent describes the SCOM agent on one monitored Windows computer.
type agent struct {
	ID              string   `json:"id"`
	Name            string   `json:"name"`
	Primary         string   `json:"primary"`           // the management server that the agent reports to
	Failover        []string `json:"failover,omitzero"` // the servers that it uses if Primary is down
	Health          string   `json:"health"`
	Manual          bool     `json:"manual"`          // the agent was installed by hand
	Silent          bool     `json:"silent"`          // SCOM reports the agent as unavailable
	ActiveDirectory bool     `json:"activeDirectory"` // Active Directory assigns the agent's servers
}

// serveAgentStates lists the agents without their failover servers. It needs two calls to SCOM.
func (g *Gateway) serveAgentStates(w http.ResponseWriter, r *request) {
	list, err := readAgents(r.Context(), r.pollConn)
	g.writeReadResult(w, r, list, err)
}

func readAgents(ctx context.Context, c *connection) (agentList, error) {
	list := agentList{Servers: []json.RawMessage{}, Agents: []agent{}}
	_, err := c.callWhenReady(ctx, []string{"servers"}, appendRowsTo(&list.Servers))
	if err == nil {
		_, err = c.callWhenReady(ctx, []string{"agents"}, appendRowsTo(&list.Agents))
	}
	return list, err
}

// serveAgentFailover responds with the failover servers of the requested agents, by agent ID.
// Agents that SCOM no longer has are left out.
func (g *Gateway) serveAgentFailover(w http.ResponseWriter, r *request) {
	var q struct {
		IDs []string `json:"ids"`
	}
	if !decodeBody(w, r, &q) || !checkAgentIDs(w, q.IDs) {
		return
	}
	lists, err := readFailover(r.Context(), r.pollConn, q.IDs)
	g.writeReadResult(w, r, lists, err)
}

// readFailover returns the failover servers by agent ID. It needs one call to SCOM for each agent.
func readFailover(ctx context.Context, c *connection, ids []string) (map[string][]string, error) {
	var rows []agent
	_, err := c.callWhenReady(ctx, []string{"failover", strings.Join(ids, ",")}, appendRowsTo(&rows))
	lists := make(map[string][]string, len(rows))
	for _, a := range rows {
		lists[a.ID] = a.Failover
	}
	return lists, err
}

// appendRowsTo returns a row callback that decodes each row and appends it to list.
func appendRowsTo[T any](list *[]T) func(row []byte) error {
	return func(row []byte) error {
		var value T
		err := json.Unmarshal(row, &value)
		*list = append(*list, value)
		return err
	}
}

// maxAgentsPerRequest is how many agents one request may name. The limit exists because all agents
// in a request that changes their servers connect to the new server at the same time.
const maxAgentsPerRequest = 100

// checkAgentIDs checks the number of agent IDs, and rewrites each ID in its canonical form. If the
// IDs are invalid, it writes an error response and returns false.
func checkAgentIDs(w http.ResponseWriter, ids []string) bool {
	if len(ids) == 0 || len(ids) > maxAgentsPerRequest {
		writeError(w, http.StatusBadRequest, "The request is invalid: 1 to 100 ids are needed.")
		return false
	}
	return normalizeIDs(w, ids)
}

// serveSetAgentServers assigns a primary server and failover servers to agents. The list of
// failover servers may be empty, as it is for a new agent behind a SCOM gateway server.
func (g *Gateway) serveSetAgentServers(w http.ResponseWriter, r *request) {
	var q struct {
		IDs      []string `json:"ids"`
		Primary  string   `json:"primary"`
		Failover []string `json:"failover"`
	}
	if !decodeBody(w, r, &q) || !checkAgentIDs(w, q.IDs) {
		return
	}
	if q.Primary == "" {
		writeError(w, http.StatusBadRequest, "The request is invalid: a primary server is needed.")
		return
	}
	// Each account has two helper processes. Use the one for polls, because the other one may still
	// be logging on. No poll is delayed by this, since the command-line tool that sends this
	// request does not poll.
	if _, err := r.pollConn.callWhenReady(r.Context(),
		append([]string{"parents", strings.Join(q.IDs, ","), q.Primary}, q.Failover...), nil); err != nil {
		g.writeCallError(w, r, err, true)
		return
	}
	writeJSON(w, map[string]any{})
}
