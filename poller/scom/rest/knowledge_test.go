package rest

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/net/html"
)

var markups = map[string]string{
	`<p>a &lt;b&gt; &amp; <b>c</b>d&nbsp;e<br>f < 5`:                                                    "a <b> & cd e\nf < 5",
	`<head><title>x</title><style>p{}</style><body><!-- > --><script>"<p>"</script><p title=">">a`:      "a",
	`<script/>a<![CDATA[ <b> ]]>&#27;c`:                                                                 "a <b> c",
	`<h1>A</h1><p/><h1>B</h1><ul><li><p>c<li>d</ul>e<h1>F</h1>g`:                                        "B\n• c\n• d\ne\n\nF\ng",
	`<table><tr><td>•</td><td><p>a</p></td></tr><tr><td>b<td>c</table>`:                                 "• a\nb | c",
	`<m:table><m:row><m:entry><m:para>b</m:para></m:entry><m:entry>c</m:entry></m:row></m:table>`:       "b | c",
	`<section><title>A</title><para>b</para></section>`:                                                 "A\nb",
	`<a href="https://kb.example/?a&amp;b">KB</a> <a href="MOM.Console.Exe?x">task</a>`:                 "KB (https://kb.example/?a&b) task",
	`<m:navigationLink><m:linkText>KB</m:linkText><m:uri href="http://kb.example"/></m:navigationLink>`: "KB (http://kb.example)",
	`<a href="http://kb.example">http://kb.example</a>`:                                                 "http://kb.example",

	`</ol><ol><li>a<ul><li>b</ul><li>c<ol><li>d</ol></ol><ol start=3><li>e</ol><li>f`: "1. a\n• b\n2. c\n1. d\n3. e\n• f",
	"a<pre>\r\nnet stop <b>x</b>\r\nnet start x</pre>b\nc":                            "a\nnet stop x\nnet start x\nb c",
	"<ol><li><pre>a\nb<br>c</pre><pre>d</pre></ol><m:example>e\nf</m:example>":        "1. a\nb\nc\nd\ne\nf",
	`<o:p>a</o:p><xml><w:View>Normal</w:View></xml> b`:                                "a\nb",

	`<a href="file:///\\files\ops\disk.docx">a</a> <a href="\\files\ops">b</a>`:                 `a (file:///\\files\ops\disk.docx) b (\\files\ops)`,
	`<a href="mailto:ops@kb.example">a</a> <a href=" HTTPS://kb.example">b</a>`:                 "a (mailto:ops@kb.example) b (HTTPS://kb.example)",
	`<a href="JavaScript:run()">a</a> <a href="#top">b</a> <a href="MOM.Console.Exe?a:b">c</a>`: "a b c",
}

func TestMarkupBecomesPlainText(t *testing.T) {
	for markup, want := range markups {
		if got := markupToText(markup); got != want {
			t.Errorf("%s: got %q, want %q", markup, got, want)
		}
	}
}

func TestKnowledgeIsTheCompanysThenTheProductsInOneLanguage(t *testing.T) {
	body := []byte(`{"knowledgeArticleElements": [
		{"isProductKnowledge": true, "languageCode": "DEU", "htmlContent": "Produkt"},
		{"isProductKnowledge": true, "languageCode": "ENU", "htmlContent": "product"},
		{"languageCode": "ENU", "htmlContent": null, "knowledgeSections": [{"title": "Summary", "html": ""}]},
		{"languageCode": "NLD", "htmlContent": "bedrijf"}]}`)
	for language, want := range map[string]string{"DEU": "bedrijf\n\nProdukt", "FRA": "bedrijf\n\nproduct"} {
		if got, err := ParseKnowledge(body, language); got != want {
			t.Errorf("%s: got %q, %v, want %q", language, got, err, want)
		}
	}
}

// Each cell trims the line, so white space that piled up would take quadratic time.
func TestEmptyCellsDoNotLengthenTheLine(t *testing.T) {
	var p textBuilder
	for range 1000 {
		p.openElement(html.Token{Data: "td"})
		p.write("\n\u00a0")
	}
	if p.line.Len() > 1 {
		t.Errorf("the line has %d bytes", p.line.Len())
	}
}

func TestTooManyArticlesAreRejected(t *testing.T) {
	if _, err := ParseKnowledge([]byte(`{"rows":[`+strings.Repeat("{},", maxArticles)+`{}]}`), "ENU"); err == nil {
		t.Error("got no error")
	}
}

func FuzzKnowledge(f *testing.F) {
	for markup := range markups {
		f.Add(markup)
	}
	f.Add(strings.Repeat("<div>日本", 5000))
	f.Fuzz(func(t *testing.T, markup string) {
		body, _ := json.Marshal(map[string][]map[string]string{"rows": {{"mamlContent": markup}}})
		if text, err := ParseKnowledge(body, "ENU"); err != nil || len(text) > maxKnowledgeBytes || !utf8.ValidString(text) {
			t.Errorf("got %q, %v", text, err)
		}
	})
}
