// Package settings parses, checks and displays the two files that an operator writes: node.json,
// which is local to one node, and SCOMConnectorConfig.json, which the whole cluster shares. The
// commands, the daemon, the setup packages and the tools use it. Read cluster.go first, then
// reader.go.
//
// Both files are JSON with comments and trailing commas. Each has a table (node.go, cluster.go)
// that gives every key's name, its accepted values and the field that stores it. The reader walks
// the syntax tree with that table, so that faults have line numbers and are reported together.
// Unknown keys are rejected, because people would assume that they have an effect. The rules
// between keys start in the *_validate.go files. The check*.go files test the secrets and
// certificates that the settings name, and the package preflight the rest. The JSON Schemas for
// editors (jsonschema.go) are generated from the same tables.
//
// Durations are time.Duration in Go. In the file, a number has the key's unit (seconds, unless the
// key's name says minutes), and text such as "24h" is also accepted.
//
// Passwords and tokens are references of type Secret (env:, file:, sealed:, plain:). They are
// resolved when they are used, and never print the secret. A sealed secret is encrypted for the
// nodes' secret.key. A masked text is a settings text whose plain secrets are replaced by
// "(hidden)".
package settings
