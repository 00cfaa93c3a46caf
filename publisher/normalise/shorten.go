package normalise

import "slices"

// ellipsis ends a shortened text, so that readers notice the cut without seeing custom_info.
const ellipsis = "…"

// shortenableText points to a text of an Event that may be shortened.
type shortenableText struct {
	name string // as listed in "truncated"
	text *string
}

// maxExactRounds limits the rounds in which shorten calculates the length. It is enough for a shape
// that writes each text once and in full. The first cut is exact except for the names that it adds
// to "truncated", and each later cut makes room for the names that the previous one added.
const maxExactRounds = 8

// shorten appends e with its longest texts cut to one common length, and reports whether it then
// fits. size is the encoded size of e before the cut. Signature and external_id are never cut,
// because a close must find its alert.
func (n *Normaliser) shorten(dst []byte, size int, e Event) ([]byte, bool) {
	start := len(dst)
	e.Text[TextDescription] = e.FullDescription()
	e.descriptionTail = ""
	texts := e.shortenableTexts(n.cfg.Shape)

	for round, limit := 0, n.cfg.MaxEventBytes; limit > 0; round++ {
		if exact, ok := commonLength(texts, size-n.cfg.MaxEventBytes); ok && round < maxExactRounds {
			limit = exact
		} else {
			// A cut may save less than calculated, if the shape writes only the beginning of a text, or
			// more, if it writes a text twice. Lower the limit step by step.
			limit = min(limit, n.cfg.MaxEventBytes) * 3 / 4
		}

		for _, t := range texts {
			if escapedLen(*t.text) <= limit {
				continue
			}
			*t.text = ClipEscaped(*t.text, limit)
			if !slices.Contains(e.truncated, t.name) {
				e.truncated = append(e.truncated, t.name)
			}
		}

		dst = n.encode(dst[:start], &e)
		size = len(dst) - start
		if size <= n.cfg.MaxEventBytes {
			return dst, true
		}
	}
	return dst[:start], false
}

// commonLength returns the length to which the longest texts must be cut to save excess bytes. It
// returns false if all texts together are shorter than excess.
func commonLength(texts []shortenableText, excess int) (int, bool) {
	lengths := make([]int, len(texts))
	available := -excess
	for i, t := range texts {
		lengths[i] = escapedLen(*t.text)
		available += lengths[i]
	}
	if available < 0 {
		return 0, false
	}

	slices.Sort(lengths)
	for i, length := range lengths {
		remaining := len(lengths) - i
		if length*remaining > available {
			return available / remaining, true
		}
		available -= length
	}
	return lengths[len(lengths)-1], true
}

func (e *Event) shortenableTexts(shape *Shape) []shortenableText {
	var texts []shortenableText
	for i := range e.Text {
		if i != TextSignature && i != TextExternalID && shape != ListedShape && !slices.Contains(shape.OmittedTexts, i) {
			texts = append(texts, shortenableText{name: textNames[i], text: &e.Text[i]})
		}
	}
	for i := range e.Custom {
		texts = append(texts, shortenableText{name: "custom_info." + e.Custom[i].Name, text: &e.Custom[i].text})
	}
	return append(texts, shortenableText{name: "mappingError", text: &e.mappingError})
}

// ClipEscaped shortens s so that it takes at most limit bytes once it is escaped for JSON. It cuts
// between characters, and ends a shortened text with an ellipsis.
func ClipEscaped(s string, limit int) string {
	if limit <= len(ellipsis) {
		return ""
	}
	available := limit - len(ellipsis)
	if escapedLen(s) <= available {
		return s
	}
	for end, r := range s {
		available -= escapedLen(string(r))
		if available < 0 {
			return s[:end] + ellipsis
		}
	}
	return s
}
