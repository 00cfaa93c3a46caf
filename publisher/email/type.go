// Package email sends each alert or summary as a mail, through an SMTP server. It follows the rules
// for chats. message.go writes a mail, session.go sends it, conn.go connects and logs on, and
// recipients.go retries the recipients that the server defers.
package email

import (
	"net/mail"
	"net/url"
	"strings"
	"unicode"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
	"scomconnector/publisher/chat"
)

const (
	// maxMailsPerMinute is Exchange Online's limit for a mailbox.
	maxMailsPerMinute = 30
	// maxConnections leaves room for other destinations. Exchange allows a machine 20 connections.
	maxConnections = 8
	// maxRecipients is the number that RFC 5321 obliges every server to accept.
	maxRecipients = 100
	// maxAddressBytes is RFC 5321's limit of an address. Here it includes the name.
	maxAddressBytes = 254
)

var (
	from = publisher.Key{
		Name:     "From",
		Form:     publisher.FormParsed,
		Parse:    checkAddress,
		Pattern:  `.+@.+`,
		Accepted: "an address such as scom@contoso.com",
		Label:    "sender",
		Required: true,
	}
	to = publisher.Key{
		Name:     "To",
		Form:     publisher.FormParsedList,
		MaxItems: maxRecipients,
		Parse:    checkAddress,
		Pattern:  `.+@.+`,
		Accepted: "a list of up to 100 addresses",
		Label:    "recipients, with commas",
		Required: true,
	}
)

// Type declares one list of recipients.
var Type = publisher.Type{
	Name:      "email",
	Product:   "E-mail",
	Traits:    chat.Traits(maxMailsPerMinute),
	SendsMail: true,
	URLLabel:  "mail server",
	Keys:      []publisher.Key{from, to, publisher.Username, publisher.Password},
	Open:      open,
	Check:     check,
	Preview:   chat.Preview,
}

// checkAddress accepts an address with or without a name, as in "SCOM <scom@contoso.com>".
func checkAddress(text string) (value, problem string) {
	parsed, err := mail.ParseAddress(text)
	switch {
	case err != nil && strings.Count(text, "@") > 1:
		return "", "has more than one address"
	case err != nil, len(text) > maxAddressBytes:
		return "", "is not a mail address"
	case strings.ContainsFunc(parsed.Address, func(r rune) bool { return r > unicode.MaxASCII }):
		return "", "has letters that mail servers may reject: write the address in ASCII"
	}
	return text, ""
}

func check(c *publisher.Checker) {
	if c.Has(publisher.Password) {
		c.Require(publisher.Username, "is empty although there is a Password")
	}
	u, err := url.Parse(c.URL)
	if err != nil || !publisher.IsMailAddress(u) {
		return // the key has its fault already
	}
	switch {
	case strings.Trim(u.Path, "/") != "":
		c.Fault("Url", "such as smtp://relay.contoso.com:25", "has a path")
	case u.Scheme == "smtp" && u.Port() == "465":
		c.Warn("Url", "has port 465, which usually needs smtps://")
	case u.Scheme == "smtps" && u.Port() == "587":
		c.Warn("Url", "has port 587, which usually needs smtp://")
	}
}

// kind holds the settings of one destination.
type kind struct {
	destination    string
	from           *mail.Address
	to             []*mail.Address
	user, password string
}

func open(e publisher.Entry) publisher.Kind {
	parse := func(text string) *mail.Address {
		address, _ := mail.ParseAddress(text) // checkAddress has accepted it
		return address
	}
	return &kind{
		destination: e.Name,
		from:        parse(e.Text(from)),
		to:          lists.Map(e.List(to), parse),
		user:        e.Text(publisher.Username),
		password:    e.Text(publisher.Password),
	}
}

// RequestFormat implements publisher.Kind.
func (k *kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{
		MaxEvents:   1,
		MaxInFlight: maxConnections,
		Strict:      true,
		Probe:       publisher.ProbeRequest{SuccessText: "it accepts the sender and the recipients"},
	}
}
