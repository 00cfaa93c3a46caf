package scaffold

import (
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

var hostNamePattern = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

func (o *Options) validate() error {
	var missing []string
	for _, f := range []struct {
		name  string
		given bool
	}{
		{"--primary HOST", o.Primary != ""},
		{"--scom HOST", len(o.Scom) > 0 || o.Import != ""},
		{"--out DIR", o.Out != ""},
	} {
		if !f.given {
			missing = append(missing, f.name)
		}
	}
	if len(missing) > 0 {
		return usageError("init needs " + strings.Join(missing, ", "))
	}
	if o.Witness != "" && o.Secondary == "" {
		return usageError("a witness only helps a Primary and a Secondary: add --secondary, or leave out --witness")
	}
	return o.validateGiven()
}

// validateGiven checks the options that are set, and so can run before the prompts. It also reduces
// the URLs in o.Scom to hosts.
func (o *Options) validateGiven() error {
	for _, h := range []string{o.Primary, o.Secondary, o.Witness} {
		if h != "" && !hostNamePattern.MatchString(h) && net.ParseIP(h) == nil {
			return usageError(fmt.Sprintf("%q is not a host name: give only the name or the IP address, without port", h))
		}
	}
	for i, s := range o.Scom {
		o.Scom[i] = consoleHost(s)
		if strings.ContainsAny(strings.TrimPrefix(o.Scom[i], "http://"), "/?#") {
			return usageError(fmt.Sprintf("--scom %q: expected HOST, HOST:PORT or https://HOST/OperationsManager. "+
				"A console at another path needs its whole address as Url in the SCOMConnectorConfig.json that init makes", s))
		}
	}
	for _, l := range o.Lam {
		if !isHTTPURL(l) {
			return usageError(fmt.Sprintf("--lam %q: expected the LAM's whole address, such as https://moog.contoso.com/events/scom_lam; it becomes MoogUrl", l))
		}
	}
	for _, e := range o.Etcd {
		if !isHTTPURL(e) {
			return usageError(fmt.Sprintf(
				"--etcd %q: expected an address such as https://etcd1.contoso.com:2379; it becomes one of Etcd.Endpoints", e))
		}
	}

	if err := service.CheckConnectorName(o.Name); o.Name != "" && err != nil {
		return usageError("--name " + err.Error())
	}
	if o.Port < 0 || o.Port > maxPort {
		return usageError(fmt.Sprintf("--port %d: expected 1 to %d", o.Port, maxPort))
	}
	if o.Auth != "" && !slices.Contains([]string{"network", "windows", "kerberos"}, o.Auth) {
		return usageError(fmt.Sprintf("--auth %q: expected network, windows or kerberos", o.Auth))
	}
	if o.Auth != "" && o.Api == "sdk" {
		return usageError("--auth is only for web consoles: leave it out with --api sdk")
	}
	if o.Witness != "" && len(o.Etcd) > 0 {
		return usageError("etcd replaces the witness: use only one of --etcd and --witness")
	}
	if n := len(o.ScomUser); n > 1 && o.ScomUser[0] == '\'' && o.ScomUser[n-1] == '\'' {
		return usageError(fmt.Sprintf("--scom-user %s: cmd.exe keeps single quotes; leave them out, or use double quotes",
			o.ScomUser))
	}
	if settings.InQuotes(o.ScomUser) {
		return usageError(
			fmt.Sprintf("--scom-user %s: the quotation marks would become part of the account; leave them out", o.ScomUser))
	}
	return nil
}

// consoleHost extracts the host from a web console's URL, as copied from a browser, and keeps a
// leading http://. It returns any other text unchanged.
func consoleHost(s string) string {
	u, err := url.Parse(s)
	if err != nil || !isHTTPURL(s) {
		return s
	}
	path, _, _ := strings.Cut(strings.ToLower(strings.Trim(u.Path, "/")), "/")
	switch {
	case path != "" && path != "operationsmanager":
		return s
	case u.Scheme == "http":
		return "http://" + u.Host
	}
	return u.Host
}

func isHTTPURL(s string) bool {
	u, err := url.Parse(s)
	if err != nil {
		return false
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Host != ""
}
