package scom

import "scomconnector/poller/scom/auth"

// The authentication methods that Console.Auth can name.
const (
	AuthNetwork  = auth.Network  // user name and password are sent in the log-on request
	AuthWindows  = auth.Windows  // integrated Windows authentication, such as NTLM
	AuthKerberos = auth.Kerberos // a Kerberos ticket
)

// Types of package auth that appear in this package's API.
type (
	RejectedAccount = auth.RejectedAccount // an account whose log-on was rejected, and has not succeeded since
	RejectedError   = auth.RejectedError   // the error for a rejected log-on and the pause that follows it
)

// CheckKerberos checks that the settings allow a log-on to the Kerberos realm, without logging on.
func CheckKerberos(realm, user string, keys []byte, krb5Conf string) error {
	return auth.CheckKerberos(realm, user, keys, krb5Conf)
}
