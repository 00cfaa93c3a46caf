package azure

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
)

// Config is the publisher.Kind for Azure Monitor Logs. It names the data collection rule and the
// identity that sends to it. Exactly one of ClientSecret, ClientCertFile and ManagedIdentity must
// be set.
type Config struct {
	RuleID string // the data collection rule's immutable ID: "dcr-" and 32 hex digits
	Stream string // declared in the rule: "Custom-..."

	TenantID, ClientID string // of the application; ManagedIdentity needs only ClientID, for a user-assigned identity
	ClientSecret       string
	ClientCertFile     string // PEM or PFX, with its key
	ManagedIdentity    bool
	// Authority is the logon server's address. It defaults to that of the cloud to which the
	// destination's address belongs.
	Authority string
	// IdentityTransport replaces the network for token requests in tests, which must not reach the
	// machine's real identity service.
	IdentityTransport http.RoundTripper
}

// RequestFormat implements publisher.Kind.
func (c Config) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{Head: "[", Tail: "]", MaxBytes: maxBodyBytes, AcceptsEmpty: true}
}

// maxBodyBytes stays below Azure's limit of 1,048,576 bytes, because Azure does not document
// exactly what counts towards it.
const maxBodyBytes = 1_000_000

// cloud is one of Microsoft's clouds: the suffix of its host names, its logon server, and the scope
// of its tokens.
type cloud struct{ suffix, authority, scope string }

// clouds begins with the public cloud, which is the default for an unknown host.
var clouds = []cloud{
	{".azure.com", "https://login.microsoftonline.com", "https://monitor.azure.com/.default"},
	{".azure.us", "https://login.microsoftonline.us", "https://monitor.azure.us/.default"},
	{".azure.cn", "https://login.partner.microsoftonline.cn", "https://monitor.azure.cn/.default"},
}

func cloudOf(host string) cloud {
	for _, c := range clouds {
		if strings.HasSuffix(strings.ToLower(host), c.suffix) {
			return c
		}
	}
	return clouds[0]
}

var (
	ruleIDPattern = regexp.MustCompile(`^dcr-[0-9a-fA-F]{32}$`)
	streamPattern = regexp.MustCompile(`^(Custom|Microsoft)-\w+$`)
	tenantPattern = regexp.MustCompile(`^[0-9A-Za-z.-]+$`)
)

// Open implements publisher.Kind.
func (c Config) Open(sessionCfg publisher.SessionConfig) (publisher.Session, error) {
	if err := c.validate(sessionCfg.URL); err != nil {
		return nil, err
	}
	s := &session{cfg: c, sessionConfig: sessionCfg, cloud: cloudOf(sessionCfg.URL.Hostname())}
	if c.Authority != "" {
		s.cloud.authority = strings.TrimSuffix(c.Authority, "/")
	}
	sessionCfg.URL.Path = path.Join("/", sessionCfg.URL.Path, "dataCollectionRules", c.RuleID, "streams", c.Stream)
	sessionCfg.URL.RawQuery = "api-version=2023-01-01"
	return s, nil
}

func (c Config) validate(target *url.URL) error {
	configured := []bool{c.ClientSecret != "", c.ClientCertFile != "", c.ManagedIdentity}
	logOnMethods := lists.Count(configured, func(isSet bool) bool { return isSet })

	switch {
	case target.Scheme != "https":
		return errors.New("the address must begin with https://: Azure accepts nothing else")
	case !ruleIDPattern.MatchString(c.RuleID):
		return fmt.Errorf("RuleId %q is not the immutable id of a data collection rule: dcr- and 32 digits", c.RuleID)
	case !streamPattern.MatchString(c.Stream):
		return fmt.Errorf("stream %q is not declared in any rule: its name begins with Custom-", c.Stream)
	case logOnMethods != 1:
		return errors.New("set exactly one of ClientSecret, ClientCertFile and ManagedIdentity")
	case c.ManagedIdentity:
		return nil
	case !tenantPattern.MatchString(c.TenantID):
		return fmt.Errorf("TenantId %q is neither the id of a tenant nor one of its domains", c.TenantID)
	case c.ClientID == "":
		return errors.New("ClientId is missing: the application (client) id")
	}
	if u, err := url.Parse(c.Authority); c.Authority != "" && (err != nil || u.Scheme != "https" || u.Host == "") {
		return fmt.Errorf("the address %q in Authority does not begin with https://", c.Authority)
	}
	return nil
}
