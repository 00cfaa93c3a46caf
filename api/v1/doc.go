// Package v1 defines the JSON requests and responses of the HTTP API under /api/v1, and a few
// helpers that format them for display. The node fills these types in, and the pages, the command
// line and third-party programs read them. Start with status.go.
//
// Other programs may import the package, so its exported names are frozen and it has no third-party
// dependencies. Some names need a translation: a "LAM" is a server of any destination, an "order"
// is a request body, and "parked" means rejected and kept for an operator. "Held" means filtered
// out, except in the names of mutes and summaries, whose alerts may still be sent. Names such as
// Filter and FirstStart in the comments are keys of the settings.
package v1
