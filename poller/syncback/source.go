package syncback

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// Action is what has happened to an alert at the destination.
type Action string

// The actions. All but Open are the values of the setting SyncBack.
const (
	Close       Action = "close"
	Acknowledge Action = "acknowledge"
	Ticket      Action = "ticket"
	Open        Action = "open" // it is open there, perhaps again
)

// Source is the part that knows one vendor. It holds settings only, so two of the same settings are deeply equal.
type Source interface {
	// Test makes one small request that needs the access that List needs.
	Test(ctx context.Context, api API) error
	// List returns the updates since that time, at least those of the keys with the prefix.
	List(ctx context.Context, api API, prefix string, since time.Time) ([]Update, error)
	// Shows reports whether the API shows our alert with this key, in any state.
	Shows(ctx context.Context, api API, key string) (bool, error)
}

// API is a vendor's API for reading. Calls do not overlap.
type API interface {
	// Get decodes the JSON at a path below the API's address. An error is an *alert.Away.
	Get(ctx context.Context, path string, query url.Values, into any) (http.Header, error)
	// Ahead is how far the server's clock was ahead of this node's at the last response.
	Ahead() time.Duration
	// Hide removes the secrets from a text of the server.
	Hide(text string) string
}

// Update is an entry of a vendor's list. Reading it may cost requests, so the Worker chooses the order.
type Update struct {
	ID     string    // the same in every List
	Key    string    // of its only alert, if the list shows that
	At     time.Time // by this node's clock
	Urgent bool      // it may be a close or an acknowledgement
	// Read returns its changes. complete is false if a later call may find more.
	Read func(ctx context.Context) (changes []Change, complete bool, err error)
}

// Change is one action on one alert.
type Change struct {
	Action Action
	Key    string    // the alert's signature
	ID     string    // tells this action from others of the same kind on the same alert at this server
	At     time.Time // by this node's clock
	Who    string
	Number string // of the incident
	Ended  bool   // the alert is no longer open at the destination
	// Doubt says why a Close must not be followed, such as "a timer has resolved it".
	Doubt string
}

// MaxUpdates bounds one List, and the updates that wait to be read.
const MaxUpdates = 200_000

// ErrTooMany is the error beyond MaxUpdates.
var ErrTooMany = fmt.Errorf("it lists more than %d changes", MaxUpdates)
