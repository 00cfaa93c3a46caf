// Package pki is the small certificate authority (CA) for the connections between a cluster's
// nodes. The cert command and the packages under cmd/setup use it. Start with Authority in pki.go.
//
// A CA is a folder with a certificate, which every node gets, and a key, which no node gets. Each
// node also has a certificate that names its NodeID, and the key to it. There is no revocation
// list, because with three nodes it is simpler to replace the CA. A node's CaFile may hold both CAs
// meanwhile.
//
// A renewed certificate keeps its key. A running node reads its certificate and its key at each
// handshake, and one file can be replaced atomically where two cannot. Renewal also works without
// the node's key, on the machine that keeps the CA. If a key may have leaked, create a new CA
// instead, because the old certificate would still be trusted.
package pki
