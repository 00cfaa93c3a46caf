package receiving

import (
	"net/http"
	"slices"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/publishertest"
)

func (p *Page) newestMails() []publishertest.Mail {
	mails := p.mail.Mails()
	slices.Reverse(mails)
	return mails[:min(len(mails), maxListedMessages)]
}

// serveMail shows the HTML of one mail. Like a mail program, it allows styles and no scripts.
func (p *Page) serveMail(w http.ResponseWriter, r *http.Request) {
	isWanted := func(m publishertest.Mail) bool { return m.Header.Get("Message-ID") == r.FormValue("id") }
	mail, found := lists.Find(p.mail.Mails(), isWanted)
	if !found {
		http.Error(w, "The mailbox no longer has this mail.", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Write([]byte(mail.HTML))
}
