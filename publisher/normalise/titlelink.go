package normalise

import "slices"

// The fields of event that are computed only for a Mapping that reads them.
const (
	titleField = "event.title"
	linkField  = "event.link"
	pageField  = "event.page"
)

// maxTitleChars limits event.title. It is the maximum length of PagerDuty's summary.
const maxTitleChars = 1024

func isTitleOrLink(name string) bool { return name == "title" || name == "link" || name == "page" }

// mayRead reports whether any entry of a Mapping may read this field of event.
func mayRead(mapping []mappingEntry, field string) bool {
	return slices.ContainsFunc(mapping, func(m mappingEntry) bool {
		return m.expr.usesWholeEvent || m.expr.usesField(field)
	})
}

func (x *expression) usesField(field string) bool { return slices.Contains(x.uses, field) }

// defaultTitle returns event.title, the title that pagers and chats display without a Mapping.
func (n *Normaliser) defaultTitle(e *Event) string {
	titled := *e
	if e.Alert != nil && !n.cfg.ForSCOMEvents {
		// The source may still include an instance of SQL Server, because the keys of earlier
		// releases depend on it (see Normaliser.defaultEvent). None of those keys contains the
		// title.
		titled.Text[TextSource] = HostOf(e.Alert)
	}
	note := e.EndNote()
	return titled.Title(maxTitleChars-len(note)) + note
}

// closeDisplaysName reports whether the close of an alert displays the alert's name. The close must
// then be stored in case the alert vanishes from SCOM, even if the id would find the alert. A
// webhook's title would otherwise be "SCOM alert on unknown".
func (n *Normaliser) closeDisplaysName() bool {
	if n.cfg.Shape == ListedShape {
		return slices.ContainsFunc(n.mapping, func(m mappingEntry) bool { return m.expr.usesField(titleField) })
	}
	return n.cfg.Shape.StoresFullClose
}

// NeedsOnlyATitleToClose reports whether a vanished alert can be closed by its id, but that close
// shows the alert's title. Other destinations display the title from earlier events.
func (n *Normaliser) NeedsOnlyATitleToClose() bool {
	return n.keys.byID && !n.cfg.Closes.NoCloses && n.closeDisplaysName()
}

// titleInKeyWarnings warns of each key that is made of event.title.
func (n *Normaliser) titleInKeyWarnings() []Warning {
	if n.cfg.ForSCOMEvents || n.cfg.Closes.NoCloses { // no close needs the key
		return nil
	}

	var warnings []Warning
	for _, m := range n.mapping {
		isKey := m.textIndex == TextSignature && !n.cfg.Shape.FixedKey
		if n.cfg.Shape == ListedShape {
			isKey = slices.Contains(n.keys.fields, m.field)
		}
		if isKey && m.expr.usesField(titleField) {
			warnings = append(warnings, Warning{
				Key:  "Mapping." + m.field,
				Text: "is made of event.title, which can change while an alert is open, so that its close would miss it: use event.signature",
			})
		}
	}
	return warnings
}
