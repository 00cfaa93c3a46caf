package etcdnode

import (
	"context"
	"errors"
	"time"

	"scomconnector/cluster"
)

// kv is the subset of etcd that this package uses. It is implemented by *client, and by a fake in
// tests. Every call ends with its context. After an error other than the sentinels below, a write
// may or may not have been applied.
type kv interface {
	// Txn executes then if all conditions hold, and otherwise orElse. Reads are linearizable.
	Txn(ctx context.Context, when []txnCondition, then, orElse []txnOp) (txnResult, error)
	// Page reads at most limit keys that begin with prefix and sort after the key after. It reads
	// them at revision, or at the current revision if that is 0.
	Page(ctx context.Context, prefix, after string, limit int, revision int64) (page, error)
	// Watch delivers all changes to the keys that begin with prefix, starting at revision from,
	// until it fails or ctx ends. A failure is sent as the last message. The watch fails if etcd
	// loses its quorum.
	Watch(ctx context.Context, prefix string, from int64) <-chan watchResponse
	// Grant creates a lease, and returns the TTL that etcd chose for it.
	Grant(ctx context.Context, ttl time.Duration) (id int64, granted time.Duration, err error)
	// Renew renews the lease of the leader key. It returns errLeaderKeyLost if that key is gone or
	// has another lease.
	Renew(ctx context.Context, id int64) (ttl time.Duration, err error)
	// TimeToLive returns the lease's remaining time, or errNoLease if it has expired.
	TimeToLive(ctx context.Context, id int64) (time.Duration, error)
	Revoke(ctx context.Context, id int64) error
	// Endpoints returns the result of each endpoint's last health check.
	Endpoints() []cluster.EtcdEndpoint
	Close() error
}

var (
	// errCompacted means that the requested revision is older than those that etcd keeps.
	errCompacted     = errors.New("etcd has dropped that revision")
	errNoLease       = errors.New("the lease is over")
	errLeaderKeyLost = errors.New("the leader's key no longer belongs to this term")
)

// keyValue is one key in etcd, without the cluster's prefix.
type keyValue struct {
	Key         string
	Value       []byte
	Create, Mod int64 // the revisions of its creation and its last modification
	Lease       int64
}

// txnCondition requires that the key's create revision, modification revision or lease equals want.
// All three are 0 for a key that does not exist.
type txnCondition struct {
	key  string
	kind condKind
	want int64
}

type condKind int

const (
	condCreated condKind = iota
	condModified
	condLease
)

func ifCreatedAt(key string, at int64) txnCondition {
	return txnCondition{key: key, kind: condCreated, want: at}
}
func ifModifiedAt(key string, at int64) txnCondition {
	return txnCondition{key: key, kind: condModified, want: at}
}

// ifLeaderLease requires that the leader key has this lease. The key's create revision would not
// prove ownership, because a rebuilt etcd counts from the beginning, and may still receive a
// delayed request.
func ifLeaderLease(lease int64) txnCondition {
	return txnCondition{key: keyLeader, kind: condLease, want: lease}
}

// txnOp is one operation of a transaction.
type txnOp struct {
	kind     opKind
	key      string // for opDeletePrefix, the prefix
	rangeEnd string // for opDeleteRange, the first key that is kept
	value    []byte
	lease    int64
}

type opKind int

const (
	opPut opKind = iota
	opGet
	opDelete
	opDeletePrefix // all keys that begin with key
	opDeleteRange  // from key up to, but excluding, rangeEnd
)

func put(key string, value []byte) txnOp { return txnOp{kind: opPut, key: key, value: value} }
func get(key string) txnOp               { return txnOp{kind: opGet, key: key} }
func remove(key string) txnOp            { return txnOp{kind: opDelete, key: key} }

// txnResult is the result of a transaction. Found has one entry for each get in the executed
// branch. The entry is nil if the key does not exist.
type txnResult struct {
	OK       bool // all conditions held
	Revision int64
	Found    []*keyValue
}

// page is the result of kv.Page.
type page struct {
	Items    []keyValue
	More     bool
	Revision int64 // etcd's current revision
}

// watchResponse is one message of a watch. It holds the events of whole revisions, in order.
type watchResponse struct {
	Events []watchEvent
	Err    error
}

type watchEvent struct {
	keyValue
	Deleted bool
}
