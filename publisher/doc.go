// Package publisher posts batches of events to one destination: Moogsoft's LAMs (its HTTP receivers
// of events), a webhook or a vendor's service. The node creates a Destination from the settings,
// and a pipeline's sender (package pipeline) calls its Publish. Start with publisher.go, then read
// attempt.go.
//
// Each type of destination has a subpackage that declares a Type (type.go): its keys, its defaults,
// its events, and the Kind that posts them. oauth.go adds a logon to a Kind such as Webhook, and
// vendor.go has the helpers that the types share.
//
// The main task is to determine whether an endpoint or an event is at fault, because the remedies
// are opposite. If the endpoint is broken or down, all events stay pending. If it rejects one event
// and accepts others, only that event is rejected. A single response often does not show which case
// applies. result.go classifies each response, attempt.go offers a batch to the endpoints, send.go
// waits out rate limits, overlap.go sends several requests at once, and search.go finds the events
// at fault. strict.go has the different rules for receivers that check events against their own
// state, closeurl.go a webhook's address for closes, and courier.go the link to a mail server.
//
// Only Moogsoft can have several endpoints: an ordered list of the LAMs of one instance. They all
// feed the same bus, so only one is used at a time, or every event would count twice. If the
// endpoint in use fails, the same call of Publish continues with the next. A preferred endpoint is
// used again when its circuit breaker (health.go) allows that, beginning with a single event. Until
// then, as long as another endpoint works, it is probed only by connecting, without posting or
// logging on.
//
// Nothing is queued here. The caller keeps the pending events and retries them, because only the
// caller tracks the position up to which everything was delivered.
package publisher
