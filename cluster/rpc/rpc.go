// Package rpc lets one node call a function of another, over the cluster port. Package daemon
// creates one Peers for each node, which the packages failover, operator and trace share.
//
// A feature declares its call next to its code, and registers the handler in its constructor:
//
//	const publicKeyCall rpc.Call[rpc.None, publicKeyResponse] = "public key"
//
//	publicKeyCall.Serve(peers, c.servePublicKey)
//	resp, err := publicKeyCall.Request(ctx, peers, member, rpc.None{})
//
// An operator's request for the leader needs no call: package api forwards the request itself.
//
// A cluster may run two releases, so the names of calls and the JSON of requests and responses
// must not change. A request is one JSON object, with the call's name in the field "ask" beside
// the request's own fields. A node returns an error for an unknown call.
package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"scomconnector/cluster"
)

// Timeout bounds a call to another node. A handler must respond in less time.
const Timeout = 5 * time.Second

// Call is the name of a call, with the types of its request, which must be a struct, and its
// response. A broken connection may deliver a request twice.
type Call[Req, Resp any] string

// None is the request of a call without arguments.
type None struct{}

// Cluster is the transport to the other members.
type Cluster interface {
	cluster.Peers
	View() cluster.View
}

// Peers sends one node's calls, and dispatches the calls that it receives.
type Peers struct {
	cluster       Cluster
	self, version string
	// By name; read-only once Handle is in use.
	handlers map[string]func(ctx context.Context, request []byte) ([]byte, error)
}

// New returns the Peers of the node self, which runs the given release. It has no handlers yet.
func New(c Cluster, self, version string) *Peers {
	return &Peers{
		cluster:  c,
		self:     self,
		version:  version,
		handlers: map[string]func(context.Context, []byte) ([]byte, error){},
	}
}

// Serve registers the call's handler, which must be safe for concurrent use. Call Serve before the
// node handles any request. It panics if the call already has a handler.
func (c Call[Req, Resp]) Serve(p *Peers, handler func(context.Context, Req) (Resp, error)) {
	if p.handlers[string(c)] != nil {
		panic("rpc: two functions serve " + string(c))
	}
	p.handlers[string(c)] = func(ctx context.Context, request []byte) ([]byte, error) {
		var req Req
		if err := json.Unmarshal(request, &req); err != nil {
			return nil, p.malformed(err)
		}
		resp, err := handler(ctx, req)
		if err != nil {
			return nil, err
		}
		return json.Marshal(resp)
	}
}

// Request calls the member, which may be this node, and returns its response.
func (c Call[Req, Resp]) Request(ctx context.Context, p *Peers, member string, req Req) (resp Resp, err error) {
	encoded, err := c.encode(req)
	if err != nil {
		return resp, err
	}
	body, err := p.send(ctx, member, encoded)
	if err != nil {
		return resp, err
	}
	if err := json.Unmarshal(body, &resp); err != nil {
		return resp, fmt.Errorf(
			"%s sent a response that this node does not understand: %w; run the same version on all nodes", member, err)
	}
	return resp, nil
}

// RequestFromLeader calls the leader. A retry may help after an error, because there may briefly be
// no leader.
func (c Call[Req, Resp]) RequestFromLeader(ctx context.Context, p *Peers, req Req) (resp Resp, err error) {
	leader := p.cluster.View().Leader
	if leader == "" {
		return resp, errors.New("no leader is known")
	}
	return c.Request(ctx, p, leader, req)
}

func (c Call[Req, Resp]) encode(req Req) ([]byte, error) {
	encoded, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(encoded, &fields); err != nil {
		return nil, err
	}
	fields["ask"], err = json.Marshal(c)
	if err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

func (p *Peers) send(ctx context.Context, member string, request []byte) ([]byte, error) {
	if member == p.self {
		return p.Handle(ctx, p.self, request)
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	return p.cluster.Request(ctx, member, request)
}

// Handle dispatches a request from the given member to its handler.
func (p *Peers) Handle(ctx context.Context, from string, request []byte) ([]byte, error) {
	var head struct {
		Ask string `json:"ask"`
	}
	if err := json.Unmarshal(request, &head); err != nil {
		return nil, p.malformed(err)
	}
	handler := p.handlers[head.Ask]
	if handler == nil {
		return nil, fmt.Errorf("%s runs version %s, which does not know the request %q: run the same version on all nodes",
			p.self, p.version, head.Ask)
	}
	return handler(context.WithValue(ctx, callerKey{}, from), request)
}

func (p *Peers) malformed(err error) error {
	return fmt.Errorf("%s does not understand the request: %w; run the same version on all nodes", p.self, err)
}

type callerKey struct{}

// Caller returns the node ID of the member whose call is being handled with ctx.
func Caller(ctx context.Context) string {
	from, _ := ctx.Value(callerKey{}).(string)
	return from
}
