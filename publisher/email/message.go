package email

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html/template"
	"io"
	"strings"

	gomail "github.com/wneessen/go-mail"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/chat"
)

// writeMail returns the whole mail for an event, with its headers.
func (k *kind) writeMail(e *alert.Event) ([]byte, error) {
	notice := chat.NoticeOf(e)
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	msg.FromMailAddress(k.from)
	msg.ToMailAddress(k.to...)
	msg.SetMessageIDWithValue(k.messageID(e))
	k.setThread(msg, e, notice)

	// Exchange needs the second header. That leaves out NDR, so that the sender still gets bounces.
	msg.SetGenHeader("Auto-Submitted", "auto-generated")
	msg.SetGenHeader("X-Auto-Response-Suppress", "OOF", "AutoReply", "DR", "RN", "NRN")

	msg.SetBodyString(gomail.TypeTextPlain, plainText(notice))
	msg.AddAlternativeWriter(gomail.TypeTextHTML, func(w io.Writer) (int64, error) { return 0, writeHTML(w, notice) })
	var text bytes.Buffer
	_, err := msg.WriteTo(&text)
	return text.Bytes(), err
}

// messageID lets a mailbox drop a mail that is repeated after a crash. An alarm, and a mail that an
// operator has requested, always get a new ID, because nothing distinguishes them from an earlier mail.
func (k *kind) messageID(e *alert.Event) string {
	if e.Kind != "" || e.Requested {
		return rand.Text() + k.idSuffix()
	}
	// A rule's repeat leaves the alert's version as it is. A precautionary close can be followed by a
	// late opening, and then by the same close.
	sum := sha256.Sum256(fmt.Append(nil, k.destination, e.Version, e.Repeat.Count, e.Repeat.At, e.Precaution))
	return fmt.Sprintf("%x%s", sum[:16], k.idSuffix())
}

func (k *kind) idSuffix() string { return k.from.Address[strings.LastIndexByte(k.from.Address, '@'):] }

// setThread sets the subject, and the headers that join the mails of one alert or alarm. They all refer
// to a mail that does not exist: an alert that is reopened has several first mails.
func (k *kind) setThread(msg *gomail.Msg, e *alert.Event, notice chat.Notice) {
	thread := sha256.Sum256(fmt.Append(nil, e.ID, e.Kind))
	root := fmt.Sprintf("<thread.%x%s>", thread[:16], k.idSuffix())
	msg.SetGenHeader(gomail.HeaderReferences, root)
	msg.SetGenHeader(gomail.HeaderInReplyTo, root)

	// Mail programs ignore a prefix in brackets when they compare subjects (RFC 5256).
	topic := headerText(notice.Topic)
	msg.Subject("[" + headerText(notice.News) + "] " + topic)

	// Outlook uses these two instead. An index is the byte 1, five bytes of a time, and a GUID.
	msg.SetGenHeader("Thread-Topic", topic)
	msg.SetGenHeader("Thread-Index", base64.StdEncoding.EncodeToString(append([]byte{1}, thread[:21]...)))
}

// headerText puts a text on one line. It splits "=?", with which mail programs would begin to decode.
func headerText(text string) string {
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "=?", "= ?")
}

func plainText(n chat.Notice) string {
	var links string
	for _, link := range n.Links() {
		links = human.Join("\n", links, link.Label+": "+link.Address)
	}
	return human.Join("\n\n", n.Title, n.Text, links) + "\n"
}

// layout has a table and line breaks, because Outlook ignores most of CSS.
var layout = template.Must(template.New("mail").Parse(`<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"></head><body>
<table role="presentation" style="max-width:640px;border-collapse:collapse"><tr>
<td style="border-left:6px solid {{.Colour}};padding:0 14px;font:15px/1.4 'Segoe UI',Arial,sans-serif;overflow-wrap:anywhere">
<p style="margin:8px 0;font-size:17px"><b>{{.Title}}</b></p>
<p style="margin:8px 0">{{range $i, $line := .Lines}}{{if $i}}<br>{{end}}{{$line}}{{end}}</p>
{{range .Links}}<p style="margin:8px 0"><a href="{{.Address}}">{{.Label}}</a></p>
{{end}}</td></tr></table>
</body></html>
`))

var colourOfSeverity = map[string]string{"": "#1a7f37", "info": "#0969da", "warning": "#d4a72c"}

func writeHTML(w io.Writer, n chat.Notice) error {
	return layout.Execute(w, struct {
		Title, Colour string
		Lines         []string
		Links         []chat.Link
	}{
		Title:  n.Title,
		Colour: cmp.Or(colourOfSeverity[n.Severity], "#cf222e"),
		Lines:  strings.Split(n.Text, "\n"),
		Links:  n.Links(),
	})
}
