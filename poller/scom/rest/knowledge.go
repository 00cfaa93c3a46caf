package rest

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/html"

	"scomconnector/poller/kit/human"
)

// maxKnowledgeBytes limits the combined text of a rule's knowledge articles (SCOM's help texts on
// an alert's causes and remedies), so that the cache of these texts stays small and the text fits
// into a ticket's description.
const maxKnowledgeBytes = 4000

// maxArticles limits the memory that a response can use. A rule has only one or two articles in
// each language.
const maxArticles = 1000

// article is a knowledge article in one language.
type article struct {
	IsProductKnowledge       bool // written by the management pack's vendor, not by the company that runs SCOM
	LanguageCode             string
	HTMLContent, MAMLContent string // only the SDK returns MAML, Microsoft's markup for help texts
	KnowledgeSections        []struct{ Title, HTML string }
}

// ParseKnowledge converts a response of PathKnowledge or PathSDKKnowledge to plain text: first the
// articles of the company that runs SCOM, then those of the management pack's vendor.
func ParseKnowledge(body []byte, language string) (string, error) {
	members, _ := ParseObject(body)
	list := cmp.Or(findMember(members, "knowledgeArticleElements"), findMember(members, "rows"))
	var count []struct{}
	if list != nil && json.Unmarshal(list.value, &count, lenientJSON) == nil && len(count) > maxArticles {
		return "", fmt.Errorf("the response has more than %d articles", maxArticles)
	}

	var articles []article
	if list == nil || json.Unmarshal(list.value, &articles, lenientJSON) != nil {
		return "", ErrUnreadable
	}
	text := strings.Join(append(articleTexts(articles, false, language), articleTexts(articles, true, language)...), "\n\n")
	if len(text) > maxKnowledgeBytes {
		text = human.Truncate(text, maxKnowledgeBytes-len("…")) + "…"
	}
	return text, nil
}

// articleTexts returns the texts of either the product's or the company's articles, in one
// language: the given language if available, else English, else the first by language code.
func articleTexts(articles []article, product bool, language string) []string {
	texts := map[string][]string{}
	for _, a := range articles {
		if a.IsProductKnowledge != product {
			continue
		}
		code := strings.ToUpper(a.LanguageCode)
		if text := a.text(); text != "" {
			texts[code] = append(texts[code], text)
		}
	}

	for _, code := range append([]string{language, DefaultLanguage}, slices.Sorted(maps.Keys(texts))...) {
		if found := texts[code]; found != nil {
			slices.Sort(found) // SCOM promises no order
			return found
		}
	}
	return nil
}

// text returns the article as plain text, from the first of its formats that has any.
func (a article) text() string {
	var sections strings.Builder
	for _, s := range a.KnowledgeSections {
		sections.WriteString("<h1>" + html.EscapeString(s.Title) + "</h1>" + s.HTML)
	}
	return cmp.Or(markupToText(sections.String()), markupToText(a.MAMLContent), markupToText(a.HTMLContent))
}

// markupToText converts MAML or HTML to plain text. The result is the same for an article's MAML
// and for the HTML that a web console generates from it.
func markupToText(markup string) string {
	var b textBuilder
	tokens := html.NewTokenizer(strings.NewReader(markup))
	tokens.AllowCDATA(true)
	for b.text.Len() <= maxKnowledgeBytes && tokens.Next() != html.ErrorToken {
		switch t := tokens.Token(); t.Type {
		case html.TextToken:
			if b.hiddenElement == "" {
				b.write(t.Data)
			}
		case html.StartTagToken:
			b.openElement(t)
		case html.EndTagToken:
			b.closeElement(t)
		case html.SelfClosingTagToken:
			tokens.NextIsNotRawText()
			b.openElement(t)
			b.closeElement(t)
		}
	}
	b.endLine()
	return strings.TrimSpace(b.text.String())
}

// textBuilder collects plain text, with a line for each paragraph, list item and table row.
type textBuilder struct {
	text, line strings.Builder
	// pendingTitle is a heading that is written only once a line follows it. That drops the
	// headings of empty sections, which SCOM's web console includes.
	pendingTitle  string
	link          string // the address of the open link
	hiddenElement string // the open element whose content is dropped, such as script
	inRow         bool   // in a table row, list item or heading, where paragraphs do not end the line
	inPre         bool   // in preformatted text, whose line breaks are kept even in a row
	listNumbers   []int  // the next number of each open list; 0 for bullets
}

const bullet = "•"

// Only absolute links are kept. Relative links, such as those to views and tasks, and script links
// work only inside SCOM's own user interface.
var (
	absoluteLink = regexp.MustCompile(`(?i)^([a-z][a-z0-9+-]*:|\\\\|//|www\.)`)
	scriptLink   = regexp.MustCompile(`(?i)^(javascript|vbscript|data|about):`)
)

// localName returns the name of an element without its namespace prefix.
func localName(t html.Token) string { return t.Data[strings.IndexByte(t.Data, ':')+1:] }

func (b *textBuilder) write(text string) {
	for line := range strings.Lines(text) {
		b.addToLine(line)
		if b.inPre && strings.HasSuffix(line, "\n") {
			b.endLine()
		}
	}
}

func (b *textBuilder) openElement(t html.Token) {
	switch name := localName(t); name {
	case "head", "script", "style", "iframe", "noscript", "xml":
		b.hiddenElement = cmp.Or(b.hiddenElement, name)
	case "body": // HTML may omit </head>, so <body> ends the hidden part too
		b.hiddenElement = ""
	case "a", "uri":
		for _, a := range t.Attr {
			if address := strings.TrimSpace(a.Val); a.Key == "href" &&
				absoluteLink.MatchString(address) && !scriptLink.MatchString(address) {
				b.link = address
			}
		}
	case "h1", "title", "tr", "row":
		b.endLine()
		b.inRow = true
	case "pre", "example":
		b.breakParagraph("p")
		b.inPre = true
	case "ul":
		b.listNumbers = append(b.listNumbers, 0)
	case "ol":
		start := 1
		if i := slices.IndexFunc(t.Attr, func(a html.Attribute) bool { return a.Key == "start" }); i >= 0 {
			start, _ = strconv.Atoi(t.Attr[i].Val) // an invalid number gives bullets
		}
		b.listNumbers = append(b.listNumbers, start)
	case "li", "listitem":
		b.endLine()
		b.inRow = true
		mark := bullet
		if last := len(b.listNumbers) - 1; last >= 0 && b.listNumbers[last] > 0 {
			mark = strconv.Itoa(b.listNumbers[last]) + "."
			b.listNumbers[last]++
		}
		b.addToLine(mark + " ")
	case "td", "th", "entry", "headerentry":
		// Separate table cells with "|", but not after a bullet. SCOM's web console renders a list
		// as a table whose first cell holds the bullet.
		if before := strings.TrimSpace(b.line.String()); before != "" && before != bullet {
			b.addToLine(" |")
		}
		b.addToLine(" ")
	default:
		b.breakParagraph(name)
	}
}

func (b *textBuilder) closeElement(t html.Token) {
	switch name := localName(t); name {
	case b.hiddenElement:
		b.hiddenElement = ""
	case "a", "navigationlink":
		if !strings.HasSuffix(strings.TrimSpace(b.line.String()), b.link) {
			b.addToLine(" (" + b.link + ")")
		}
		b.link = ""
	case "h1", "title":
		b.pendingTitle = b.popLine()
		b.inRow = false
	case "pre", "example":
		b.endLine()
		b.inPre = false
	case "ul", "ol":
		b.listNumbers = b.listNumbers[:max(len(b.listNumbers)-1, 0)]
		fallthrough
	case "tr", "row", "li", "listitem", "table":
		b.endLine()
		b.inRow = false
	default:
		b.breakParagraph(name)
	}
}

var paragraphElements = strings.Fields("p para br linebreak hr div section subtitle h2 h3 h4 h5 h6 blockquote dt dd")

// breakParagraph ends the current paragraph if name is one of paragraphElements.
func (b *textBuilder) breakParagraph(name string) {
	switch {
	case !slices.Contains(paragraphElements, name):
	case b.inRow && !b.inPre:
		b.addToLine(" ")
	default:
		b.endLine()
	}
}

// endLine moves the current line into the text, after any pending title. It drops an empty line.
func (b *textBuilder) endLine() {
	line := b.popLine()
	if line == "" {
		return
	}
	if b.pendingTitle != "" {
		line = "\n" + b.pendingTitle + "\n" + line
		b.pendingTitle = ""
	}
	b.text.WriteString(line + "\n")
}

// addToLine appends text to the current line, and collapses each run of white space to one space.
// The line is trimmed at every table cell, and collapsing keeps that cheap even if a row has very
// many empty cells.
func (b *textBuilder) addToLine(text string) {
	for _, r := range text {
		if !unicode.IsSpace(r) && !unicode.IsControl(r) {
			b.line.WriteRune(r)
		} else if !strings.HasSuffix(b.line.String(), " ") {
			b.line.WriteByte(' ')
		}
	}
}

// popLine returns the current line, trimmed, and starts a new one.
func (b *textBuilder) popLine() string {
	defer b.line.Reset()
	return strings.TrimSpace(b.line.String())
}
