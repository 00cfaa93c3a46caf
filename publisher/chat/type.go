package chat

import (
	"net/url"
	"strings"

	"scomconnector/poller/decide"
	"scomconnector/publisher"
)

// Service describes a chat whose webhook has a secret address.
type Service struct {
	Name, Product        string // as in publisher.Type
	AddressLabel         string // the vendor's name for the address
	DefaultURL           string // set if all webhooks are on one host
	MaxRequestsPerMinute int
	Kind                 *Kind
}

// Traits returns the traits of a destination that follows the rules for chats.
func Traits(maxRequestsPerMinute int) publisher.Traits {
	return publisher.Traits{
		LifeCycle:            decide.LifeCycle{Audience: decide.Chat, Ends: decide.EndsExplained},
		Shape:                Shape,
		FirstStart:           "now",
		MaxRequestsPerMinute: maxRequestsPerMinute,
	}
}

// Type returns the type of destination for the service.
func (s Service) Type() publisher.Type {
	return publisher.Type{
		Name:        s.Name,
		Product:     s.Product,
		Traits:      Traits(s.MaxRequestsPerMinute),
		DefaultURL:  s.DefaultURL,
		Keys:        []publisher.Key{publisher.URLSecret.Labelled(s.AddressLabel)},
		UsualSecret: publisher.URLSecret.Name,
		Reminds:     true,
		Open:        func(publisher.Entry) publisher.Kind { return s.Kind },
		Check:       s.check,
		Preview:     Preview,
	}
}

// check checks that the address has its secret part, in the path of Url or in UrlSecret.
func (s Service) check(c *publisher.Checker) {
	if u, err := url.Parse(c.URL); err == nil && strings.Trim(u.Path, "/") == "" {
		c.Require(publisher.URLSecret, "is missing: "+s.Name+" needs it")
	}
}

// Address returns the host and path to which an entry posts. It is empty for an address that cannot
// be read, which is reported elsewhere.
func Address(e publisher.Entry) string {
	u, err := publisher.EndpointConfig{URL: e.URL, URLSecret: e.Text(publisher.URLSecret)}.Target()
	if err != nil {
		return ""
	}
	return u.Hostname() + u.Path
}
