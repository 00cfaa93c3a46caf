package settings

import (
	"slices"
	"strings"
	"sync"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/redact"
)

// maskedAccount is the text that Masked puts in place of the user name and password in an address.
const maskedAccount = redact.HiddenAccount

const maskedAccountMessage = "contains " + maskedAccount +
	", which is only shown in place of a user name or password: write the real text before the @"

const maskedPathMessage = "contains " + redact.HiddenPath + ", which is only shown in place of the path: write the whole address"

// IsAboutMask reports whether the fault is about a masked account or path in a value. Such a fault
// is expected in a text that a node has masked.
func (f Fault) IsAboutMask() bool {
	return f.Message == maskedAccountMessage || f.Message == maskedPathMessage
}

// textSpan is a value that is not a secret, or one line of a comment. Masked hides anything that
// looks like a secret in these too.
type textSpan struct {
	key              string   // the key path without indexes, or commentKey
	destinationNames []string // the current and previous names of the enclosing destination
	text, masked     string   // as written, and as Masked shows it
}

const commentKey = "//"

// restoreTextSpans replaces each masked span in root with its original text in from, provided that
// the span is unedited. Hidden text is never put into an edited span, which might reveal it.
func restoreTextSpans(root, from *hujson.Value, shortened bool) {
	masked := from.Clone()
	maskAll(&masked)
	if shortened {
		HideInAddresses(&masked)
	}

	oldSpans := textSpansIn(from)
	newSpans := textSpansIn(root)
	for i, p := range textSpansIn(&masked) {
		oldSpans[i].masked = p.masked
		if old := &oldSpans[i]; p.key == commentKey { // the white space around the mask is not hidden, and may be edited
			before, after, _ := strings.Cut(p.text, p.masked)
			old.text = strings.TrimSuffix(strings.TrimPrefix(old.text, before), after)
		}
	}

	i := -1
	textSpan{}.walk(root, func(p textSpan) string {
		i++
		if !strings.Contains(p.masked, redact.Hidden) {
			return p.text
		}
		return p.original(oldSpans, newSpans[:i], newSpans[i+1:])
	})
}

// original returns the unmasked text of p, which it finds among oldSpans. before and after are the
// spans around p in the new text. Spans that look alike are told apart by their destination, then
// by their order. If that fails, p stays masked.
func (p textSpan) original(oldSpans, before, after []textSpan) string {
	alike := func(o textSpan) bool {
		shortened := p.masked == "plain:"+redact.Hidden && strings.HasPrefix(trimmed(o.masked), "sealed:")
		sameText := o.masked == p.masked || shortened
		return o.key == p.key && sameText
	}
	inEntry := func(o textSpan) bool { return alike(o) && overlap(o.destinationNames, p.destinationNames) }
	matches := inEntry // a value is never taken from another destination
	mayMatchAnywhere := p.destinationNames == nil || p.key == commentKey
	if mayMatchAnywhere && !slices.ContainsFunc(oldSpans, inEntry) {
		matches = alike
	}

	found := lists.Filter(oldSpans, matches)
	if n := len(lists.Filter(before, matches)); len(found) == n+1+len(lists.Filter(after, matches)) {
		found = found[n : n+1]
	}
	switch {
	case len(slices.CompactFunc(found, func(a, b textSpan) bool { return a.text == b.text })) != 1:
		return p.text
	case p.key == commentKey:
		return strings.Replace(p.text, p.masked, found[0].text, 1)
	}
	return found[0].text
}

func textSpansIn(root *hujson.Value) (all []textSpan) {
	textSpan{}.walk(root, func(p textSpan) string {
		all = append(all, p)
		return p.text
	})
	return all
}

// walk replaces the text of each span in v with the result of change, in the order of the file. p
// gives the position of v.
func (p textSpan) walk(v *hujson.Value, change func(textSpan) string) {
	p.walkComments(&v.BeforeExtra, change)
	switch c := v.Value.(type) {
	case *hujson.Object:
		inner := p
		if p.key == "Destinations" {
			inner.destinationNames = []string{compactJSON(objectMembers(v)["Name"]),
				compactJSON(objectMembers(v)["PreviousName"])}
		}
		for i := range c.Members {
			m := &c.Members[i]
			inner.key = joinPath(p.key, m.Name.Value.(hujson.Literal).String())
			inner.walkComments(&m.Name.BeforeExtra, change)
			inner.walkComments(&m.Name.AfterExtra, change)
			inner.walk(&m.Value, change)
		}
		inner.walkComments(&c.AfterExtra, change)
	case *hujson.Array:
		for i := range c.Elements {
			p.walk(&c.Elements[i], change)
		}
		p.walkComments(&c.AfterExtra, change)
	case hujson.Literal:
		p.text = string(c)
		p.masked = c.String()
		if !holdsSecret(clusterTable(), p.key) {
			v.Value = hujson.Literal(change(p))
		}
	}
	p.walkComments(&v.AfterExtra, change)
}

func (p textSpan) walkComments(e *hujson.Extra, change func(textSpan) string) {
	lines := strings.Split(string(*e), "\n")
	for i, line := range lines {
		lines[i] = change(textSpan{
			key:              commentKey,
			destinationNames: p.destinationNames,
			text:             line,
			masked:           strings.TrimSpace(line),
		})
	}
	changed := hujson.Extra(strings.Join(lines, "\n"))
	// Keep the change only if it masks to the same text. After an edit of the surrounding lines, a
	// restored secret could end its comment, or no longer be recognised as a secret.
	if !slices.Equal(changed, *e) && changed.IsValid() && slices.Equal(maskComment(changed), maskComment(*e)) {
		*e = changed
	}
}

var clusterTable = sync.OnceValue(func() []key { return new(Cluster).table() })

func holdsSecret(table []key, path string) bool {
	name, rest, _ := strings.Cut(path, ".")
	k, known := findKey(table, name)
	return known && (k.isSecret || holdsSecret(k.sub, rest))
}
