package convergence

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"

	"scomconnector/publisher/publishertest"
)

// A mail server passes each mail on to a receiver, and so shares the faults and the checks of a chat.

var email = func() *dialect {
	d := chatDialect("email", http.StatusOK, `{}`, 30, func(body []byte) (text string, err error) {
		err = json.Unmarshal(body, &text)
		return "✉ " + text, err
	})
	d.entry = map[string]string{"Type": "email", "From": "scom@contoso.com"}
	d.addAddress = func(entry object, host string) {
		entry["Url"] = "smtp://" + host
		entry["To"] = []string{"operators@contoso.com"}
	}
	return d
}()

// serveMail starts the receiver's mail server. Like Gmail, it drops a mail whose Message-ID it has.
func (s *site) serveMail(r *receiver) {
	var stored sync.Map
	r.mail = publishertest.NewMailServer(publishertest.MailSetup{MailReply: func(m publishertest.Mail) string {
		id := m.Header.Get("Message-ID")
		body, _ := json.Marshal(m.Text) // a string has no error
		if _, isRepeated := stored.Load(id); isRepeated {
			events, _ := r.decode(body) // it was stored before
			r.change(func() { r.ignore(events[0]) })
			return publishertest.MailAccepted
		}
		reply, isStored := r.takeMail(body)
		if isStored {
			stored.Store(id, true)
		}
		return reply
	}})
	r.mail.Serve(s.listen(r.host + ":80"))
}

func (r *receiver) takeMail(body []byte) (reply string, isStored bool) {
	defer func() {
		if failure := recover(); failure != nil && failure != any(http.ErrAbortHandler) {
			panic(failure)
		}
	}()

	response := httptest.NewRecorder()
	r.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/events", bytes.NewReader(body)))
	switch {
	case response.Code == http.StatusTooManyRequests:
		return publishertest.MailRateLimited, false
	case response.Code == http.StatusBadRequest:
		return publishertest.MailRejected, false
	case response.Body.String() != r.receipt:
		return publishertest.MailUnavailable, false
	}
	return publishertest.MailAccepted, true
}
