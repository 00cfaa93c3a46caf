// Package settings reads, checks and shows the two files an operator writes: node.json, which is local to one node, and
// SCOMConnectorConfig.json, which the whole cluster shares.
//
// Both are JSON with comments and trailing commas. Each file has a table with a row
// for each key (node.go, cluster.go): its name, what it accepts, and where it is
// stored. A small reader (schema.go) reads the syntax tree by the table, so that every
// fault has its line, and all faults are reported at once: nobody wants to restart for
// each typing error. Unknown keys are refused, since people would believe that they
// have an effect. Rules between keys are in nodecheck.go and clustercheck.go.
// The JSON Schemas for editors (jsonschema.go) are generated from the same tables.
//
// Durations are time.Duration in Go. In the file a number has the key's unit (seconds, unless the
// key's name says minutes), and text such as "24h" is accepted for all of them.
//
// Passwords and tokens are references, of type Secret (env:, file:, sealed:, plain:), which are
// resolved when they are used and never print a secret.
package settings
