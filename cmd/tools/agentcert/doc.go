// Package agentcert issues certificates to SCOM's agents in domains that SCOM does not trust. The
// agentcert command in cmd/cli uses it. Read authority.go first, and then scan.go.
//
// An agent's machine creates its key and a certificate request with Windows' certreq. An Authority
// signs the request, and returns the certificate inside an installer. That script installs the
// certificate, trusts the roots, and makes the settings that SCOM's MOMCertImport makes. The key
// never leaves its machine.
//
// The agents have a CA of their own. Anyone with a certificate from the cluster's CA can join the
// cluster, so that CA must never sign for an agent.
//
// Requests are stored on a file share that others can write to. A certificate therefore takes only
// the public key and the name from its request. A person, or a list of expected names, decides
// whether that name gets a certificate.
package agentcert
