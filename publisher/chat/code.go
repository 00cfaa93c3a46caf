package chat

import (
	"strings"
	"unicode"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
)

// CodeLayout lays out messages for a chat that always interprets markup, and has no reliable
// escapes. The texts of alerts are shown as code, in which they neither change their look nor
// mention anybody.
type CodeLayout struct {
	MaxBytes int // of a request's body
	// FormatLink returns a link in the chat's markup. Its address has no brackets, bars or spaces.
	FormatLink func(Link) string
	// Post returns the request for a message, to be encoded as JSON.
	Post func(text string) any
}

// Kind returns the Kind that posts messages in this layout. Its arguments are as the fields of Kind.
func (l CodeLayout) Kind(classify func(publisher.Response) publisher.Classification, probe publisher.ProbeRequest) *Kind {
	return &Kind{MaxListBytes: l.MaxBytes, RenderList: l.list, RenderBlocks: l.blocks, Classify: classify, Probe: probe}
}

func (l CodeLayout) list(notices []Notice) []byte {
	lines := make([]string, len(notices))
	for i, n := range notices {
		lines[i] = human.Join(" ", codeTitle(n), l.link(n.Link))
	}
	return publisher.CompactJSON(l.Post(strings.Join(lines, "\n")))
}

func (l CodeLayout) blocks(notices []Notice) (body []byte, fits bool) {
	blocks := make([]string, len(notices))
	for i, n := range notices {
		var description, links string
		if text := strings.TrimSpace(asCode(n.Text)); text != "" {
			description = "```\n" + text + "\n```"
		}
		for _, link := range n.Links() {
			links = human.Join(" · ", links, l.link(link))
		}
		blocks[i] = human.Join("\n", codeTitle(n), description, links)
	}
	body = publisher.CompactJSON(l.Post(strings.Join(blocks, "\n\n")))
	return body, len(body) <= l.MaxBytes
}

var addressEscaper = strings.NewReplacer("(", "%28", ")", "%29", "<", "%3C", ">", "%3E", "|", "%7C", "`", "%60", " ", "%20")

func (l CodeLayout) link(link Link) string {
	if link.Address == "" {
		return ""
	}
	link.Address = addressEscaper.Replace(link.Address)
	return l.FormatLink(link)
}

func codeTitle(n Notice) string { return n.emoji() + " `" + asCode(n.Title) + "`" }

// asCode replaces the backtick, which would end the code, and <, which begins a mention or a link
// even within code. It drops control characters, which a chat's database may reject.
func asCode(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '`':
			return '´'
		case r == '<':
			return '‹'
		case r != '\n' && r != '\t' && unicode.IsControl(r):
			return -1
		}
		return r
	}, text)
}
