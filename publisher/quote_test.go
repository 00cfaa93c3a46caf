package publisher

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/kit/redact"
)

func TestAPageIsQuotedAsPeopleSeeIt(t *testing.T) {
	for _, c := range []struct{ page, want string }{
		{"<html>\r\n<head><title>502 Bad Gateway</title></head>\r\n<body>\r\n<center><h1>502 Bad Gateway</h1></center>\r\n<hr><center>nginx/1.20.1</center>\r\n</body>", ""},
		{"<h1>502 Bad Gateway</h1><address>Apache/2.4.6 (CentOS) Server at moog Port 443</address>", ""},
		{"<head><title>x</title></head><body><script>var a = '<b>';</script>Blocked &amp; logged.<br>ID:&nbsp;<b>47</b><!-- no -->", "Blocked & logged. ID: 47"},
		{"<p>key hunter2-token</p>", "key ***"},
		{"<p>key hunter<b>2-token</b></p>", "key ***"},
		{`<p>key hunter2-to<span class="x">ken</span></p>`, "key ***"},
		{"<p>key hunter&#50;-token</p>", "key ***"},
		{"<p>key hun<ter>2-token</p>", "key ***"},
		{"<p>" + strings.Repeat("long ", 200), strings.Repeat("long ", 59) + "lo..."},
	} {
		if got := quoteResponse([]byte(c.page), true, 502, redact.Set{Tokens: []string{"hunter2-token", "hun<ter>2-token"}}); got != c.want {
			t.Errorf("%.90q: got %q, want %q", c.page, got, c.want)
		}
	}
}

// A doubt saves the search for a bad event only while the LAM's answer is the same, however it is shown.
func TestAnswersThatAreWithheldStillDiffer(t *testing.T) {
	ep := &endpoint{
		certs:             &certStore{},
		session:           NewSession(Webhook{}.classify, nil),
		configuredSecrets: redact.Set{Logins: []redact.Login{{User: "u", Password: "Tr0ub4dor&3-horse"}}},
	}
	read := func(body string) result {
		out, _ := ep.readResponse(nil, &http.Response{StatusCode: http.StatusBadRequest, Body: io.NopCloser(strings.NewReader(body))}, nil)
		return out
	}
	first, other := read("Tr0ub4dor... is locked"), read("Tr0ub4dor... sent a bad event")
	if first.responseText != redact.Withheld || other.responseText != redact.Withheld {
		t.Fatalf("got %q and %q, want both withheld", first.responseText, other.responseText)
	}
	d := blanketRejection{summary: first.summary, digest: first.digest, at: time.Now()}
	if same, differs := d.matches(first, d.at), !d.matches(other, d.at); !same || !differs {
		t.Errorf("holds for the same answer: %v; ends with another: %v", same, differs)
	}
}

func TestAnEmbeddedPictureIsNotSearchedForSecrets(t *testing.T) {
	page := []byte(`<img src="data:image/png;base64,` + strings.Repeat("QUJDREVGR0gu", 4000) + `"><p>key hunter2-token</p>`)
	allocations := testing.AllocsPerRun(1, func() {
		if got := quoteResponse(page, true, 503, redact.Set{Tokens: []string{"hunter2-token"}}); got != "key ***" {
			t.Errorf("got %q, want the text without the key", got)
		}
	})
	if allocations > 20_000 {
		t.Errorf("got %v allocations, want at most 20,000", allocations)
	}
}

func TestAnAnswerThatQuotesTheEventShowsNoPasswordOfAnAddress(t *testing.T) {
	ep := &endpoint{session: NewSession(Webhook{}.classify, nil), certs: &certStore{}}
	for name, c := range map[string]struct{ contentType, body string }{
		"text":             {contentType: "text/plain", body: "bad event: https://svc:PASSW0RD@portal/disk"},
		"escaped slashes":  {contentType: "application/json", body: `{"got": "https:\/\/svc:PASSW0RD@portal\/disk"}`},
		"JSON within JSON": {contentType: "application/json", body: `{"got": "{\"url\": \"https:\\\/\\\/svc:PASSW0RD@portal\"}"}`},
		"a page":           {contentType: "text/html", body: "<html><p>https:&#x2F;&#x2F;svc:PASSW0RD&#64;portal</p></html>"},
		"cut before the @": {contentType: "text/plain", body: "https://svc:PASSW0RD" + strings.Repeat("x", maxQuoteBytes) + "@portal/"},
	} {
		out, _ := ep.readResponse(nil, &http.Response{
			StatusCode: http.StatusBadRequest,
			Header:     http.Header{"Content-Type": {c.contentType}},
			Body:       io.NopCloser(strings.NewReader(c.body)),
		}, nil)
		if got := out.asError().Error(); strings.Contains(got, "PASSW0RD") || !strings.Contains(got, "https://(hidden)@portal") {
			t.Errorf("%s: got %q, want the address without its password", name, got)
		}
	}
}
