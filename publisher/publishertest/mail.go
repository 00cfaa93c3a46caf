package publishertest

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"slices"
	"time"
)

// Mail is a mail as a mail program shows it.
type Mail struct {
	Header              mail.Header
	Subject, Text, HTML string
	Recipients          []string // those that the server has accepted
	At                  time.Time
}

// maxMailLineBytes is the limit of RFC 5322.
const maxMailLineBytes = 998

// ReadMail decodes a mail that has a text and its alternative in HTML.
func ReadMail(raw []byte) (Mail, error) {
	isTooLong := func(line []byte) bool { return len(line) > maxMailLineBytes }
	if slices.ContainsFunc(bytes.Split(raw, []byte("\n")), isTooLong) {
		return Mail{}, errors.New("a line is too long")
	}
	message, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		return Mail{}, err
	}
	m := Mail{Header: message.Header, At: time.Now()}
	if m.Subject, err = new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject")); err != nil {
		return Mail{}, err
	}
	kind, parameters, _ := mime.ParseMediaType(m.Header.Get("Content-Type"))
	if kind != "multipart/alternative" {
		return Mail{}, errors.New("the mail has no alternatives")
	}

	parts := multipart.NewReader(message.Body, parameters["boundary"])
	for _, text := range []*string{&m.Text, &m.HTML} {
		part, err := parts.NextPart()
		if err != nil {
			return Mail{}, err
		}
		content, err := io.ReadAll(part)
		if err != nil {
			return Mail{}, err
		}
		*text = string(content)
	}
	return m, nil
}
