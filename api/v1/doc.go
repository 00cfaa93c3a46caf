// Package v1 defines the JSON requests and responses of the HTTP API under /api/v1, and a few
// helpers that format them for display. The node fills these types in, and the pages, the command
// line and third-party programs read them. Start with status.go.
//
// Other programs may import the package, so its exported names are frozen and it has no third-party
// dependencies. Some names need a translation: a "LAM" is a server of any destination, an "order"
// is a request body, "held back" means filtered out or muted, and "parked" means rejected and kept
// for an operator. Names such as Filter and FirstStart in the comments are keys of the settings.
package v1
