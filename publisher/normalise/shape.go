package normalise

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"scomconnector/poller/alert"
)

// Shape is the event format of one type of destination. Shapes are compared by pointer, and must
// not be modified.
type Shape struct {
	// Append appends the event as one JSON object. It must not keep e.
	Append func(dst []byte, e *Event) []byte
	// OmittedTexts are the indices of the texts that Append leaves out. Shortening them would save
	// nothing.
	OmittedTexts []int
	// HasNotes means that Append calls AppendNotes.
	HasNotes bool
	// HasSummary means that Append writes Summary and Link. Otherwise an alarm's headline and link
	// are added to its description.
	HasSummary bool
	// RestampsReminders means that a reminder carries its own time, instead of the time of the
	// alert's last change.
	RestampsReminders bool
	// IsShapeField reports whether a key of Mapping names a field of this shape, rather than of
	// Moogsoft's event. The value of such a field goes into Event.Custom. An error means that the
	// name is not allowed. IsShapeField may be nil.
	IsShapeField func(name string) (bool, error)
	// AllowsLists means that such a field may also be a list or an object.
	AllowsLists bool
	// Priorities are the values of the shape's field priority, or nil if it has none.
	Priorities *Priorities

	// KeyField is the path, in the encoded event, of the key by which the destination finds an
	// alert again. Dots separate the names of nested objects. It is empty for ListedShape.
	KeyField string
	// IsIdentityField reports whether a key of Mapping, other than signature, is part of an alert's
	// identity at the destination. It may be nil.
	IsIdentityField func(field string) bool
	// The paths of the alert's name, host, object and object path in the encoded event, for
	// ReadTitle. PathField may be empty, and ListedShape has none of them.
	NameField, HostField, ObjectField, PathField string
	// FixedKey means that the key is made of the alert's id, regardless of Mapping.
	FixedKey bool
	// StoresFullClose means that a close contains more than the key. So Identity, if one is needed,
	// is the whole close, which is stored in case the alert vanishes.
	StoresFullClose bool
	// HasEnded reports whether an encoded event ends its alert. It is needed only for a destination
	// that forgets alerts unless they are repeated.
	HasEnded func(event []byte) bool

	// AlertsOnly means that the format cannot carry the connector's own alarms.
	AlertsOnly bool
}

// The shapes that belong to no single type of destination.
var (
	// MoogsoftShape is the format that the section "What an event is" in doc.go describes.
	MoogsoftShape = &Shape{
		Append: appendMoogsoft, HasNotes: true, KeyField: "signature",
		NameField: "type", HostField: "source", ObjectField: "custom_info.scom.object", PathField: "custom_info.scom.path",
	}
	// ListedShape has only the fields that Mapping lists. A dot in a name, as in "payload.summary",
	// creates a nested object.
	ListedShape = &Shape{Append: appendListed, IsShapeField: checkListedField, AllowsLists: true, StoresFullClose: true}
)

// encode appends e as JSON. It passes a pooled copy to Shape.Append, because passing e to a
// function value would move every event to the heap.
func (n *Normaliser) encode(dst []byte, e *Event) []byte {
	if n.cfg.Shape == MoogsoftShape {
		return appendMoogsoft(dst, e)
	}
	pooled := n.events.Get().(*Event)
	defer n.events.Put(pooled)
	*pooled = *e
	return n.cfg.Shape.Append(dst, pooled)
}

// HasEnded reports whether an event ends its alert at a destination that forgets alerts.
func (n *Normaliser) HasEnded(event []byte) bool {
	return n.cfg.Shape.HasEnded != nil && n.cfg.Shape.HasEnded(event)
}

// listedNamePattern matches a key in the Mapping of ListedShape: up to eight names, separated by
// dots.
var listedNamePattern = sync.OnceValue(func() *regexp.Regexp { // compiling it would delay every command
	return regexp.MustCompile(`^[A-Za-z0-9_@$-]{1,64}(\.[A-Za-z0-9_@$-]{1,64}){0,7}$`)
})

func checkListedField(name string) (bool, error) {
	if !listedNamePattern().MatchString(name) {
		return false, fmt.Errorf(
			"%q is not a valid field name (accepted: letters, digits, _ and -, and dots between the names of objects)", name)
	}
	return true, nil
}

// nestingConflicts returns a fault for each field that would be both a value and an object, such as
// "a" next to "a.b".
func nestingConflicts(entries []mappingEntry) (faults []error) {
	for _, m := range entries {
		for _, other := range entries {
			if strings.HasPrefix(other.field, m.field+".") {
				faults = append(faults, &Fault{
					Key: "Mapping." + m.field,
					Err: fmt.Errorf("cannot have a value, since %s is part of it", other.field),
				})
				break
			}
		}
	}
	return faults
}

// appendListed appends the custom fields as a JSON object. The fields are sorted by name, so the
// members of a nested object are adjacent.
func appendListed(dst []byte, e *Event) []byte {
	var openObjects []string // the objects that enclose the previous field
	dst = append(dst, '{')
	for i, field := range e.Custom {
		path := strings.Split(field.Name, ".")
		shared := 0
		for shared < len(openObjects) && shared < len(path)-1 && openObjects[shared] == path[shared] {
			shared++
		}
		for range openObjects[shared:] {
			dst = append(dst, '}')
		}

		if i > 0 {
			dst = append(dst, ',')
		}
		for _, name := range path[shared : len(path)-1] {
			dst = append(AppendString(dst, name), ":{"...)
		}
		openObjects = path[:len(path)-1]
		dst = append(AppendString(dst, path[len(path)-1]), ':')
		dst = field.appendValue(dst)
	}
	for range openObjects {
		dst = append(dst, '}')
	}
	return append(dst, '}')
}

func (c *CustomField) appendValue(dst []byte) []byte {
	if c.rawJSON != "" {
		return append(dst, c.rawJSON...)
	}
	return AppendString(dst, c.text)
}

// applyToSelfEvent applies Mapping to an event about the connector itself. The expressions see it
// as an alert about this node, which is closed when the alarm clears.
func (n *Normaliser) applyToSelfEvent(e *Event, self alert.SelfEvent) {
	asAlert := alert.Alert{
		LastModified: self.At, TimeAdded: self.At, Severity: alert.Error, Priority: alert.High,
		Name: "scomconnector", Description: self.Description, Category: self.Class, ObjectDisplayName: n.cfg.Node,
	}

	// Derive an id from the signature, because with one id for all, a test event would close an
	// open alarm. Without CloseUrl the id stays zero, because alarms may already be open under that
	// key.
	if len(n.cfg.Closes.KeyFields) > 0 {
		sum := sha256.Sum256([]byte(e.Text[TextSignature]))
		asAlert.ID = alert.ID(sum[:len(asAlert.ID)])
	}

	if self.Severity == 0 {
		asAlert.ResolutionState = alert.StateClosed
		asAlert.Severity = alert.Information
	} else if self.Severity < 5 {
		asAlert.Severity = alert.Warning
	}
	n.applyMapping(e, &asAlert)
}
