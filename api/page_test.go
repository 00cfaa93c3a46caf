package api

import (
	"crypto/sha256"
	"encoding/base64"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// statusPages show the status alone.
var statusPages = []string{"/", "/destinations", "/system"}

// showAt is the page at this address of a node with this status.
func showAt(t testing.TB, s v1.Status, path string) string {
	t.Helper()
	w := ask((&node{status: s}).handler(""), "GET", path)
	if w.Code != 200 {
		t.Fatalf("%s: got %d %s", path, w.Code, w.Body)
	}
	return w.Body.String()
}

// show is all statusPages in one.
func show(t testing.TB, s v1.Status) []byte {
	t.Helper()
	var all []byte
	for _, path := range statusPages {
		all = append(all, showAt(t, s, path)...)
	}
	return all
}

var styleElement = regexp.MustCompile(`(?s)<style>(.*?)</style>`)

// golden compares a page, without its style, with testdata/NAME.html.
func golden(t *testing.T, name, page string) {
	t.Helper()
	got, file := styleElement.ReplaceAllString(page, "<style></style>"), filepath.Join("testdata", name+".html")
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("the page differs from %s; look at the page, then run with -update", file)
	}
}

func TestPageGoldens(t *testing.T) {
	empty := v1.Status{Time: now, Node: "primary", Verdict: v1.Verdict{Level: v1.Stopped, Text: "Starting."}}
	for name, s := range map[string]v1.Status{
		"healthy": healthy(), "broken": broken(), "standby": standby(), "etcd": arbitrated(), "hostile": hostile(), "lonely": lonely(), "empty": empty,
	} {
		golden(t, "page-"+name, string(show(t, s)))
	}
}

// How far behind a cluster is that has never read SCOM, nobody knows.
func TestThePageClaimsNoLagBeforeSCOMWasRead(t *testing.T) {
	s := healthy()
	s.Pipelines = []v1.Pipeline{{Name: "alerts/default", Phase: "waiting for SCOM"}}
	page := string(show(t, s))
	if !strings.Contains(page, "no poll has completed yet") || strings.Contains(page, ">0.0 s<") {
		t.Errorf("the page claims to know how far behind it is:\n%s", page)
	}
	s.Pipelines = nil // not even begun
	if page := string(show(t, s)); !strings.Contains(page, "Delivery has not started yet.") {
		t.Errorf("the page claims to know how far behind it is:\n%s", page)
	}
}

// Text to type is marked on the page, and a stranger's text between backticks stays text.
func TestPageSetsCommandsApart(t *testing.T) {
	s := healthy()
	s.Warnings = []string{"the file differs: `scomconnector config show > FILE` takes it over", "a lone ` and `<script>`"}
	s.Verdict.Do = "look at `scomconnector parked list`"
	page := string(show(t, s))
	for _, want := range []string{
		"<li>the file differs: <code>scomconnector config show &gt; FILE</code> takes it over</li>", "<li>a lone <code> and </code>&lt;script&gt;`</li>",
		"look at <code>scomconnector parked list</code>",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
}

// A rate of some seconds is none, and the counts say since when they are.
func TestPageShowsRatesOnceThereAreSome(t *testing.T) {
	s := healthy()
	page := string(show(t, s))
	for _, want := range []string{"polls (30/min)", `Since <time datetime="2026-01-01T01:04:05Z"`} {
		if !strings.Contains(page, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
	s.Pipelines[0].Flow.RatesKnown = false
	if page := string(show(t, s)); strings.Contains(page, "/min") || !strings.Contains(page, "46,800") {
		t.Error("the page shows rates that are not known, or not the counts")
	}
}

func TestPageCanBeHeld(t *testing.T) {
	n := &node{status: healthy()}
	if page := ask(n.handler(""), "GET", "/?refresh=off").Body.String(); strings.Contains(page, "http-equiv") || !strings.Contains(page, `<a href="?">Resume`) {
		t.Error("a held page must not renew itself, and must offer to go on")
	}
}

var tags = regexp.MustCompile(`<[a-zA-Z/!][^>]*>`)

// ourTag matches the tags that the templates have.
var ourTag = regexp.MustCompile(`^</?(html|head|meta|noscript|title|link|style|body|header|nav|main|footer|section|div|h1|h2|h3|p|pre|` +
	`strong|small|b|span|a|time|br|code|table|thead|tbody|tr|th|td|details|summary|dl|dt|dd|ul|ol|li|svg|path|circle|rect|line|text|g|` +
	`form|label|input|button|select|option|fieldset|legend)[ >]|` +
	`^<!DOCTYPE html>$|^<script src="/page.js" defer>$|^<script src="/zone.js" data-offset="-?\d+">$|^</script>$`)

func TestStrangersTextIsHarmless(t *testing.T) {
	page := string(show(t, hostile()))
	for _, tag := range tags.FindAllString(page, -1) {
		if !ourTag.MatchString(tag) {
			t.Errorf("a tag that is not ours: %s", tag)
		}
	}
	for _, bad := range []string{"\u202e", "<script>", "<img", "href=\"javascript:", "href=\"data:text", "49{{"} {
		if strings.Contains(page, bad) {
			t.Errorf("the page contains %s", bad)
		}
	}
}

func TestPageAsksForNothingOutside(t *testing.T) {
	text := string(show(t, healthy()))
	for _, found := range regexp.MustCompile(`(?i)\b(src|href|action|url)\s*[=(]\s*["']?([^"'\s>)]+)`).FindAllStringSubmatch(text, -1) {
		link := found[2]
		if found[1] == "href" && (strings.ContainsAny(link[:1], "/?#") || strings.HasPrefix(link, "data:image/svg") || strings.Contains(link, "contoso.com:8085")) {
			continue
		}
		if found[1] == "src" && (link == "/page.js" || link == "/zone.js") {
			continue
		}
		if found[1] == "action" && link == "/alerts" {
			continue
		}
		t.Errorf("the page refers to %s", found[0])
	}
	in := styleElement.FindStringSubmatch(text)
	if in == nil || !strings.Contains(page.StaticPolicy, hashOf(in[1])) {
		t.Error("the policy does not allow the style in the page")
	}
}

func FuzzPage(f *testing.F) {
	f.Add("<script>", "javascript:alert(1)")
	f.Add("</style>{{", "http://x\"onload=")
	f.Fuzz(func(t *testing.T, text, url string) {
		s := hostile()
		s.Verdict.Text, s.Pipelines[0].LastError, s.Parked.Newest[0].Answer, s.Members[0].URL, s.Members[1].URL = text, text, text, url, url
		s.Leader, s.Verdict.Level, s.SCOM[0].State = s.Members[1].Node, v1.Level(text), text
		page := strings.ToLower(string(show(t, s)))
		if strings.Count(page, "<script") > 2*len(statusPages) || strings.Contains(page, `href="javascript:`) {
			t.Errorf("%q and %q got through", text, url)
		}
	})
}

// hashOf is the hash of a style as a policy names it.
func hashOf(style string) string {
	sum := sha256.Sum256([]byte(style))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
