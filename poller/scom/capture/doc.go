// Package capture records SCOM's responses with their content masked, so that a site can show
// developers the format that its SCOM sends without revealing the systems that it monitors. Package
// scom and the doctor command use it. Read capture.go first.
//
// A Log watches the responses of a client. It keeps status codes, the names of headers and cookies,
// JSON keys and types, and a fixed list of values: times, severities, priorities, resolution
// states, roles and column names. Booleans are kept too. Each GUID is replaced by another one, each
// character of any other text by an x, and each digit of any other number by a 1. The decoders of
// package rest can still read the result. Requests are never kept, since the logon request holds
// the password.
//
// To test the decoders with a site's responses, copy scom-answers.json from its `doctor --bundle`
// into testdata, under any name that ends in .json, and run this package's tests.
package capture
