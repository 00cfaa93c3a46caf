// Package gateway implements the SDK gateway, which offers SCOM's SDK to nodes on other machines,
// such as Linux nodes, through the interface of a SCOM web console. The gateway command in
// cmd/cli runs it. Its code is in gateway.go.
//
// The gateway runs on a machine that has the SDK: a management server, or a machine with SCOM's
// console. It stores no credentials, and queries SCOM with the account that the node logs on with.
package gateway
