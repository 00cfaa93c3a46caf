// Package auth logs on to SCOM's web consoles without locking out the account. Package scom and the
// doctor command use it. Read account.go first.
//
// Package lockout has the rule for rejected logons. An error that SCOM returns for a logon counts as
// a rejection, unless it names an outage. Otherwise the error's text only selects the advice for the
// operator. A logon that gets no result is repeated after a minute. No other form of the logon
// request is ever tried.
//
// A console in Windows mode requires each connection to be authenticated, in addition to SCOM's
// session. pool.go does that with NTLM, or on Windows with the account that the program runs under.
// kerberos.go instead sends a ticket with each request.
package auth
