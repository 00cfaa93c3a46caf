package settings

import (
	"errors"
	"io/fs"
	"runtime"
	"strings"

	"scomconnector/poller/scom"
)

// normaliseAccount removes the domain from UserId if Domain has it too, as in CONTOSO and
// CONTOSO\svc. It reports a malformed or contradictory account.
func (s *ScomServer) normaliseAccount(r *reader, path string) {
	if strings.Contains(s.UserId, "/") && s.Auth != scom.AuthKerberos {
		r.warnInvalid(path+".UserId", "the account's name alone, with its domain in Domain",
			"%q contains a /, which no account name does", ClipRedacted(s.UserId))
		return
	}
	if s.Domain == "" {
		return
	}

	domain, extra, _ := strings.Cut(strings.Trim(s.Domain, `\/`), `\`)
	if extra != "" && !strings.EqualFold(extra, s.UserId) {
		r.warnInvalid(path+".Domain", "the domain alone, such as CONTOSO", "%q is not a domain", ClipRedacted(s.Domain))
		return
	}
	s.Domain = domain

	userDomain, name, hasDomain := strings.Cut(s.UserId, `\`)
	if !hasDomain && s.Auth == scom.AuthKerberos {
		name, userDomain, hasDomain = strings.Cut(s.UserId, "@")
	}
	switch {
	case hasDomain && sameDomain(userDomain, domain):
		s.UserId = name
	case hasDomain && s.Auth != scom.AuthKerberos: // checkKerberos reports that
		r.warnInvalid(path+".UserId", "the account's name alone", "has the domain %s, but Domain says %s: keep one of them",
			ClipRedacted(userDomain), ClipRedacted(domain))
	}
}

// sameDomain reports whether two names mean the same domain. A domain has a short name, such as
// CONTOSO, and a long name, such as contoso.com.
func sameDomain(a, b string) bool {
	shortA, _, _ := strings.Cut(a, ".")
	shortB, _, _ := strings.Cut(b, ".")
	oneIsShort := a == shortA || b == shortB
	sameShortName := oneIsShort && strings.EqualFold(shortA, shortB)
	return strings.EqualFold(a, b) || sameShortName
}

// checkCredentials checks how to log on to the server, and rejects keys that would not be used.
// useCurrentUser is the value of WinAuthOverride.
func (s *ScomServer) checkCredentials(r *reader, path string, useCurrentUser bool) {
	if useCurrentUser {
		s.checkCurrentUser(r, path)
	}
	s.normaliseAccount(r, path)
	if strings.Contains(s.LoginForm, ":") {
		r.addFault(path+".LoginForm", "the text before the first colon, such as (Network)", "contains a colon")
	}

	rejectUnused := func(key, auth string, isUnused bool) {
		if isUnused {
			r.addFault(path+"."+key, "", "is only used with Auth %s: remove it", auth)
		}
	}
	ignoresLoginForm := s.Auth == scom.AuthKerberos || useCurrentUser
	rejectUnused("LoginForm", "network or windows and a Password", s.LoginForm != "" && ignoresLoginForm)
	notKerberos := s.Auth != scom.AuthKerberos
	rejectUnused("KeytabFile", scom.AuthKerberos, s.KeytabFile != "" && notKerberos)
	rejectUnused("Krb5ConfFile", scom.AuthKerberos, s.Krb5ConfFile != "" && notKerberos)
	rejectUnused("ServicePrincipalName", scom.AuthKerberos, s.ServicePrincipalName != "" && notKerberos && !useCurrentUser)

	service, host, ok := strings.Cut(s.ServicePrincipalName, "/")
	isMalformed := !ok || service == "" || host == "" || strings.ContainsAny(host, "/@ ")
	if s.ServicePrincipalName != "" && isMalformed {
		r.addFault(path+".ServicePrincipalName", "SERVICE/HOST, such as HTTP/scom1.contoso.com",
			"%q is not the name of a service", ClipRedacted(s.ServicePrincipalName))
	}
	if useCurrentUser {
		return
	}

	if s.UserId == "" {
		r.addFault(path+".UserId", "", "is empty: name the account that reads alerts")
	}
	// A rejected Password is also zero, but already has a fault.
	noPassword := s.Password.IsZero() && !r.hasFault(path+".Password")
	if s.Auth == scom.AuthKerberos {
		s.checkKerberos(r, path, noPassword)
	} else if noPassword {
		r.addFault(path+".Password", AcceptedSecretForms, "is empty")
	}
}

// checkCurrentUser applies WinAuthOverride, a key of Moogsoft's connector that selects Windows
// authentication.
func (s *ScomServer) checkCurrentUser(r *reader, path string) {
	switch {
	case !r.isSet(path + ".Auth"):
		s.Auth = scom.AuthWindows
	case s.Auth == scom.AuthNetwork:
		r.addFault(path+".Auth", "windows, kerberos", "network needs a UserId and a Password, but WinAuthOverride is true")
	}
}

func (s *ScomServer) checkKerberos(r *reader, path string, noPassword bool) {
	if s.Domain == "" {
		r.addFault(path+".Domain", "", "is empty: with Auth kerberos it is the realm, such as CONTOSO.COM")
	}
	if strings.ContainsAny(s.UserId, `@\`) {
		r.addFault(path+".UserId", "the account's name alone", `%q contains an @ or a \: the realm belongs in Domain`,
			ClipRedacted(s.UserId))
	}
	switch {
	case s.KeytabFile == "" && noPassword:
		r.addFault(path+".Password", AcceptedSecretForms, "is empty, and so is KeytabFile: give one of them")
	case s.KeytabFile != "" && !s.Password.IsZero():
		r.addFault(path+".KeytabFile", "", "is set, and so is Password: keep one of them")
	}
}

// systemKrb5Conf is used if Krb5ConfFile is empty and the file exists.
const systemKrb5Conf = "/etc/krb5.conf"

// ReadKerberosFiles reads the files that Auth kerberos needs. keytab is nil if the password is used
// instead. krb5Conf is empty if the realm's servers are looked up in DNS.
func (s *ScomServer) ReadKerberosFiles() (keytab []byte, krb5Conf string, err error) {
	if s.Auth != scom.AuthKerberos {
		return nil, "", nil
	}
	if s.KeytabFile != "" {
		if keytab, err = ReadBounded(s.KeytabFile, maxKerberosFileBytes); err != nil {
			return nil, "", keyError{key: "KeytabFile", error: err}
		}
	}

	path := s.Krb5ConfFile
	if path == "" && runtime.GOOS != "windows" {
		path = systemKrb5Conf
	}
	if path == "" {
		return keytab, "", nil
	}
	text, err := ReadBounded(path, maxKerberosFileBytes)
	if errors.Is(err, fs.ErrNotExist) && s.Krb5ConfFile == "" {
		return keytab, "", nil
	}
	if err != nil {
		return nil, "", keyError{key: "Krb5ConfFile", error: err}
	}
	return keytab, string(AsUTF8(text)), nil
}

// keyError is an error in reading the file that a settings key names.
type keyError struct {
	key string
	error
}

func (e keyError) Error() string { return e.key + ": " + e.error.Error() }
func (e keyError) Unwrap() error { return e.error }

// maxKerberosFileBytes limits the size of a keytab and of a krb5.conf.
const maxKerberosFileBytes = 1 << 20

// checkKerberosFiles checks the files of a server with Auth kerberos.
func (c *Checker) checkKerberosFiles(path string, s ScomServer) {
	if s.Auth != scom.AuthKerberos {
		return
	}
	keytab, conf, err := s.ReadKerberosFiles()
	key := path + ".Auth"
	if keyErr, ok := errors.AsType[keyError](err); ok {
		key = path + "." + keyErr.key
		err = keyErr.error
	}
	if err == nil {
		err = scom.CheckKerberos(s.Domain, s.UserId, keytab, conf)
	}
	if err != nil {
		c.AddFault(key, "%v", err)
		return
	}
	if s.KeytabFile != "" {
		c.warnIfNotPrivate(path+".KeytabFile", s.KeytabFile)
	}
}
