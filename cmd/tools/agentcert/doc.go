// Package agentcert gives certificates to SCOM's agents in domains that SCOM does not trust.
//
// An agent's machine makes its key and a request with Windows' certreq. An Authority signs it, and
// returns the certificate within an installer: a script that accepts the certificate, trusts the
// roots, and sets what SCOM's MOMCertImport sets. The key never leaves its machine.
//
// The authority is one of its own. Anyone with a certificate from the cluster's authority can join
// the cluster, so that one must never sign for a stranger.
//
// Requests lie on a share that others can write to. So nothing of a request is copied but its public
// key; a person, or a list of expected names, decides whether the name may have a certificate.
package agentcert
