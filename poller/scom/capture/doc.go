// Package capture keeps the shape of SCOM's answers, so that a site can show developers what its SCOM sends without showing what
// it monitors.
//
// A Log watches the answers of a client. It keeps status codes, the names of headers and cookies, keys, JSON types, and the values
// of a fixed list: times, severities, priorities, resolution states, roles and column names. Each GUID becomes another one, and any
// other text becomes as many x as it had characters. The result is still an answer that the decoders of package rest can read.
// Requests are never kept, since one of them holds the password.
//
// To test the decoders with a site's answers, copy scom-answers.json from its `doctor --bundle` into testdata, under any name that
// ends in .json, and run this package's tests.
package capture
