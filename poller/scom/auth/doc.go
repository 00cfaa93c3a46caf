// Package auth logs on to SCOM's web consoles without locking out the account. Package scom and the
// doctor command use it. Read account.go first.
//
// A directory locks an account after a few failed logons, wherever they were made. But Active
// Directory does not count a logon with either of the two previous passwords, so a password that
// has worked before is safe to repeat. Such a password is called known-good. (It is not safe with a
// password history below 3, which a fine-grained policy can set, and perhaps not on Windows Server
// 2025. Such sites turn QuickLogonRetry off.) Hence one rule:
//
//	After a failed logon, a known-good password waits one minute, at that console only.
//	Any other password waits 5 minutes, then 35 each time, at all consoles and on all nodes.
//
// A logon has failed if the password was sent and not accepted, unless the error names an outage.
// Otherwise the error's text only selects the advice for the operator. The KnownGoodStore knows
// which password is known-good, and the LogonStore shares the long pauses between the nodes.
// No other form of the logon request is ever tried.
//
// For a password that is not known-good, one logon without a response does not count as failed,
// since a node may have cancelled it. Two in a row pause that password for 5 minutes.
//
// A console in Windows mode requires each connection to be authenticated, in addition to SCOM's
// session. pool.go does that with NTLM, or on Windows with the account that the program runs under.
// kerberos.go instead sends a ticket with each request.
package auth
