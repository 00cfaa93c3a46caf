package normalise

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"scomconnector/poller/alert"
)

// keySpec describes the key by which a destination finds an alert again.
type keySpec struct {
	fields []string // paths of the event's key fields; if empty, any field may be the key
	// byID means that the key depends only on the alert's id, or that no close is posted. An alert
	// that SCOM has deleted then needs no stored identity to be found.
	byID bool
}

// CloseConfig describes the closes of a webhook, as set by its CloseUrl. The zero value means that
// there is no CloseUrl.
type CloseConfig struct {
	// HasAddress is set if closes go to an address of their own.
	HasAddress bool
	// KeyFields are the fields of Mapping that are part of the address, and so identify the alert.
	KeyFields []string
	// NoCloses is set if no close is posted, so that no key is needed.
	NoCloses bool
}

// Without CloseConfig.KeyFields, a webhook's key has to be guessed from the names of the fields in
// its Mapping.
var (
	keyNamePattern = regexp.MustCompile(`(?i)(key|signature|alias|fingerprint|(dedup|correlation|entity)[a-z_-]*)$`)
	// idNamePattern matches a field that may be a key, or only a reference to SCOM.
	idNamePattern = regexp.MustCompile(`((?i:(^|[._-])id)|[a-z](Id|ID))$`)
)

// The fields that have a value even after SCOM has deleted the alert's row. idFields contain the
// alert's id, and commonFields are the same for all alerts.
var (
	idFields     = []string{"id", "event.signature", "event.external_id"}
	commonFields = []string{"event", "managementGroup", "event.manager", "event.agent", "event.agent_location"}
)

func (m mappingEntry) usesID() bool {
	return slices.ContainsFunc(m.expr.uses, func(f string) bool { return slices.Contains(idFields, f) })
}

// usesRow reports whether the entry uses a field that is unknown once SCOM has deleted the alert.
func (m mappingEntry) usesRow() bool {
	return slices.ContainsFunc(m.expr.uses, func(f string) bool { return !slices.Contains(fieldsKnownWithoutRow, f) })
}

func keySpecOf(shape *Shape, closes CloseConfig, mapping []mappingEntry) keySpec {
	switch {
	case closes.NoCloses:
		// The receiver may still merge events by a key, so the fields are those of any webhook.
		return keySpec{fields: keySpecOf(shape, CloseConfig{}, mapping).fields, byID: true}
	case len(closes.KeyFields) > 0:
		return explicitKeySpec(closes.KeyFields, mapping)
	case shape == ListedShape:
		return guessKeySpec(mapping)
	}
	needsRow := slices.ContainsFunc(mapping, func(m mappingEntry) bool { return m.isKeyText() && m.usesRow() })
	return keySpec{fields: []string{shape.KeyField}, byID: shape.FixedKey || !needsRow}
}

// isKeyText reports whether the entry sets signature or external_id.
func (m mappingEntry) isKeyText() bool {
	return m.textIndex == TextSignature || m.textIndex == TextExternalID
}

// explicitKeySpec returns the keySpec of a Mapping whose key fields are known.
func explicitKeySpec(fields []string, mapping []mappingEntry) keySpec {
	needsRow := slices.ContainsFunc(mapping, func(m mappingEntry) bool {
		return slices.Contains(fields, m.field) && m.usesRow()
	})
	return keySpec{fields: fields, byID: !needsRow}
}

// guessKeySpec guesses the key of a webhook from its Mapping. It sets byID only if one field is
// clearly a key made of the id, and no possible key needs SCOM's row. A close with a wrong key
// would be accepted, but leave the alert open.
func guessKeySpec(mapping []mappingEntry) keySpec {
	var fields []string
	hasIDKey := false
	hasRowKey := false
	needsRow := false
	for _, entry := range mapping {
		isNamedLikeKey := keyNamePattern.MatchString(entry.field)
		mayBeKey := isNamedLikeKey || idNamePattern.MatchString(entry.field)
		switch {
		case entry.usesID() && !entry.usesRow():
			hasIDKey = hasIDKey || isNamedLikeKey || slices.Contains(entry.expr.uses, "event.signature")
		case entry.usesRow() && mayBeKey:
			needsRow = true
			hasRowKey = hasRowKey || isNamedLikeKey
		default:
			continue
		}
		fields = append(fields, entry.field)
	}

	if !hasIDKey && !hasRowKey {
		return keySpec{}
	}
	return keySpec{fields: fields, byID: hasIDKey && !needsRow}
}

// MayBeKey reports whether the destination may find an alert again by this field of its events.
func (n *Normaliser) MayBeKey(path string) bool {
	return len(n.keys.fields) == 0 || slices.Contains(n.keys.fields, path)
}

// MergesByKey reports whether the destination may find an alert again by a key. Otherwise it shows
// each event as a message.
func (n *Normaliser) MergesByKey() bool { return !n.cfg.Shape.FixedKey || !n.cfg.Shape.StoresFullClose }

// Identity returns the text that AppendVanished needs to close the alert later. It returns "" if
// the id is enough, no close is posted, or the close is too large. For a shape with StoresFullClose
// it is the whole close event, because any field of a webhook's Mapping may be the key, and people
// need the alert's name.
func (n *Normaliser) Identity(a *alert.Alert) string {
	idIsEnough := n.keys.byID && !n.closeDisplaysName()
	if idIsEnough || n.cfg.Closes.NoCloses {
		return ""
	}

	if n.cfg.Shape.StoresFullClose {
		closed := *a
		closed.ResolutionState = alert.StateClosed
		if n.cfg.Shape != ListedShape {
			closed.Description = "SCOM no longer shows this alert."
		}
		e := n.defaultEvent(&closed)
		n.applyUncounted(&e, &closed, func(mappingEntry) bool { return true })
		event, err := n.appendBounded(nil, &e)
		if err != nil {
			return ""
		}
		return string(event)
	}

	e := n.defaultEvent(a)
	n.applyUncounted(&e, a, mappingEntry.isKeyText)
	return strconv.Itoa(len(e.Text[TextSignature])) + ":" + e.Text[TextSignature] + e.Text[TextExternalID]
}

// Key returns a text that is equal for the identities of alerts that may share a key at the
// destination. It is empty if the key is made of the id.
func (n *Normaliser) Key(identity string) string {
	if n.cfg.Shape == ListedShape && !n.keys.byID {
		return "any" // the key is not extracted from the event, so all events keep their order
	}
	key, _, _ := splitIdentity(identity)
	return key
}

// splitIdentity parses an identity of the form "<length of signature>:<signature><external id>".
func splitIdentity(identity string) (signature, externalID string, ok bool) {
	length, texts, _ := strings.Cut(identity, ":")
	split, err := strconv.Atoi(length)
	if err != nil {
		return "", "", false
	}
	return texts[:split], texts[split:], true
}

// applyUncounted applies the selected entries of Mapping. It does not record errors, because Append
// has already recorded them for this alert.
func (n *Normaliser) applyUncounted(e *Event, a *alert.Alert, isSelected func(mappingEntry) bool) {
	ev := n.evaluators.Get().(*evaluator)
	defer n.evaluators.Put(ev)
	ev.loadAlert(a, e.Text[TextSource], n.cfg.ManagementGroup)
	ev.setEvent(n.eventFieldsOf(e))
	for _, m := range n.mapping {
		if !isSelected(m) {
			continue
		}
		if v, err := n.mappedValue(ev, &m, a); err == nil {
			_ = m.set(e, v) // the default stays, as in Append
		}
	}
}

// AppendVanished appends the close of an alert that SCOM no longer returns. a holds only the
// alert's version, and identity is the result of Identity from when the alert still existed. If no
// event can be built that reaches the alert at the destination, it returns dst unchanged and false.
func (n *Normaliser) AppendVanished(dst []byte, a *alert.Alert, identity string) ([]byte, bool) {
	switch {
	case identity == "" && !n.keys.byID:
		return dst, false
	case identity != "" && n.cfg.Shape.StoresFullClose:
		return append(dst, identity...), true
	}

	e := n.defaultEvent(a)
	n.applyMapping(&e, a)
	if signature, externalID, ok := splitIdentity(identity); ok {
		e.Text[TextSignature] = signature
		e.Text[TextExternalID] = externalID
	}
	dst, err := n.appendBounded(dst, &e)
	return dst, err == nil
}
