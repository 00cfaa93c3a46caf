package normalise

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/expr-lang/expr/ast"

	"scomconnector/poller/alert"
)

// maxMappingEntries limits the size of Mapping. Each entry costs about a microsecond per alert.
const maxMappingEntries = 64

// maxMappingErrorBytes limits the field mappingError of an event.
const maxMappingErrorBytes = 512

// mappingEntry is one compiled entry of Mapping.
type mappingEntry struct {
	field         string // the key in the settings
	textIndex     int    // index into Event.Text, or -1
	customName    string // name of the CustomField that the entry adds, if it adds one
	allowsAnyType bool   // lists and objects are allowed too
	expr          *expression
}

const customPrefix = "custom_info."

var customNamePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]{0,63}$`)

// MappableFields returns the fields that Mapping accepts, in addition to custom_info.NAME.
func MappableFields() []string {
	return append(slices.Clone(textNames[:TextPath]), "severity", "agent_time")
}

func (l *language) compileMapping(mapping map[string]string, shape *Shape) ([]mappingEntry, []error) {
	var entries []mappingEntry
	var faults []error
	if len(mapping) > maxMappingEntries {
		return nil, []error{&Fault{
			Key: "Mapping",
			Err: fmt.Errorf("has %d entries (accepted: up to %d)", len(mapping), maxMappingEntries),
		}}
	}

	for _, field := range slices.Sorted(maps.Keys(mapping)) {
		entry, err := l.compileEntry(shape, field, mapping[field])
		if err != nil {
			faults = append(faults, &Fault{Key: "Mapping." + field, Err: err})
			continue
		}
		entries = append(entries, entry)
	}
	if shape == ListedShape {
		faults = append(faults, nestingConflicts(entries)...)
	}
	return entries, faults
}

func (l *language) compileEntry(shape *Shape, field, text string) (mappingEntry, error) {
	entry, err := l.resolveTarget(shape, field)
	if err != nil {
		return entry, err
	}
	entry.expr, err = l.compileMappingValue(text)
	if err != nil || entry.allowsAnyType {
		return entry, err
	}
	return entry, entry.checkType(entry.expr.program.Node())
}

// resolveTarget returns an entry, without its expression, for the field that a key of Mapping
// names.
func (l *language) resolveTarget(shape *Shape, field string) (mappingEntry, error) {
	if shape.IsShapeField != nil {
		if isShapeField, err := shape.IsShapeField(field); isShapeField || err != nil {
			return mappingEntry{field: field, textIndex: -1, customName: field, allowsAnyType: shape.AllowsLists}, err
		}
	}

	entry := mappingEntry{field: field, textIndex: slices.Index(textNames[:TextPath], field)}
	if name, ok := strings.CutPrefix(field, customPrefix); ok {
		isReservedForEvents := name == "scomEvent" && l == &scomEventLanguage
		if name == "scom" || name == "MoogConnector" || isReservedForEvents {
			return entry, errors.New("is written by the connector itself and needed to close alerts: choose another name")
		}
		if !customNamePattern.MatchString(name) {
			return entry, fmt.Errorf(
				"%q is not a valid field name (accepted: up to 64 letters, digits, _ and -, not beginning with a digit)", name)
		}
		entry.customName = name
	} else if entry.textIndex < 0 && field != "severity" && field != "agent_time" {
		return entry, unknownNameError("event field", field, append(MappableFields(), customPrefix+"NAME"))
	}
	return entry, nil
}

// checkType rejects an expression whose type can never suit the field. A type that is known only at
// run time is checked by set.
func (m *mappingEntry) checkType(node ast.Node) error {
	n, isConstant := node.(*ast.IntegerNode)
	isConstantSeverity := isConstant && m.field == "severity"
	if isConstantSeverity && (n.Value < 0 || n.Value > 5) {
		return fmt.Errorf("%d is not a severity (accepted: 0-5)", n.Value)
	}

	resultType := node.Type()
	if resultType == nil || resultType.Kind() == reflect.Interface {
		return nil
	}

	kind := resultType.Kind()
	isInteger := kind >= reflect.Int && kind <= reflect.Uint64
	switch {
	case m.customName != "":
		simple := []reflect.Kind{reflect.String, reflect.Bool, reflect.Float32, reflect.Float64}
		if isInteger || slices.Contains(simple, kind) || resultType == reflect.TypeFor[time.Time]() {
			return nil
		}
		return fmt.Errorf("gives %s (accepted: text, a number, true or false, a time)", resultType)
	case m.textIndex >= 0:
		if kind != reflect.String {
			return fmt.Errorf("gives %s, not text: use string(...)", resultType)
		}
	case !isInteger:
		return fmt.Errorf("gives %s, not a whole number: use int(...)", resultType)
	}
	return nil
}

// applyMapping sets the fields of e that Mapping names. Each entry sees the unmapped event, so
// their order does not matter. An entry that fails leaves the default.
//
// The severity of a closed alert is not mapped: an expression based on name or priority would
// ignore the close, and the alert would stay open in Moogsoft for ever. SeverityMap's Closed sets
// that severity. The same holds for a resolved alert if SeverityMap has Resolved. In ListedShape,
// however, a field named severity is mapped like any other.
func (n *Normaliser) applyMapping(e *Event, a *alert.Alert) {
	ev := n.evaluators.Get().(*evaluator)
	defer n.evaluators.Put(ev)
	ev.loadAlert(a, e.Text[TextSource], n.cfg.ManagementGroup)
	ev.setEvent(n.eventFieldsOf(e))

	// The close of a vanished alert is built without the alert's properties. If an expression fails
	// on it, the settings are not at fault, so the error is not counted.
	isVanished := a.Closed() && a.TimeAdded.IsZero() && a.LogEntry == nil
	_, stateSetsSeverity := n.severities.ofState(a)
	var failed []string
	for i := range n.mapping {
		entry := &n.mapping[i]
		if entry.field == "severity" && stateSetsSeverity && !entry.allowsAnyType && !n.cfg.ForSCOMEvents {
			continue
		}
		v, err := n.mappedValue(ev, entry, a)
		if err == nil {
			err = entry.set(e, v)
		}
		if err == nil && entry.field == "priority" && n.cfg.Shape.Priorities != nil {
			err = e.checkPriority()
		}
		if err != nil {
			if !isVanished {
				n.recordError("Mapping."+entry.field, err)
			}
			failed = append(failed, entry.field+": "+err.Error())
		}
	}

	if n.cfg.Shape.HasNotes {
		e.mappingError = ClipEscaped(strings.Join(failed, "; "), maxMappingErrorBytes)
	}
}

// eventFieldsOf converts e to the value that expressions read as "event".
func (n *Normaliser) eventFieldsOf(e *Event) eventFields {
	id := e.ID.String()
	defaults := eventFields{
		Signature:     cmp.Or(e.Text[TextSignature], n.signaturePrefix+id),
		ExternalID:    cmp.Or(e.Text[TextExternalID], id),
		Source:        e.Text[TextSource],
		SourceID:      e.Text[TextSourceID],
		Manager:       e.Text[TextManager],
		Agent:         e.Text[TextAgent],
		AgentLocation: e.Text[TextAgentLocation],
		Class:         e.Text[TextClass],
		Type:          e.Text[TextType],
		Severity:      e.Severity,
		Description:   e.FullDescription(),
		AgentTime:     int(e.AgentTime),
	}
	if n.readsTitle {
		defaults.Title = n.defaultTitle(e)
	}
	if n.readsLink {
		defaults.Link = e.Link()
		defaults.Page = e.PageLink()
	}
	return defaults
}

// set stores the result of the entry's expression in the event. A nil result leaves the default.
func (m *mappingEntry) set(e *Event, value any) error {
	if value == nil {
		return nil
	}
	if m.customName != "" {
		return m.setCustom(e, value)
	}
	if m.textIndex >= 0 {
		s, ok := value.(string)
		if !ok {
			return fmt.Errorf("gave %s, not text", describeValue(value))
		}
		return m.setText(e, s)
	}

	number, ok := wholeNumber(value)
	if !ok {
		return fmt.Errorf("gave %s, not a whole number", describeValue(value))
	}
	if m.field == "agent_time" {
		if number < 0 {
			return fmt.Errorf("gave %d, a time before 1970", number)
		}
		e.AgentTime = number
		return nil
	}
	if number < 0 || number > 5 {
		return fmt.Errorf("gave %d (accepted: 0-5)", number)
	}
	e.Severity = int(number)
	return nil
}

func (m *mappingEntry) setText(e *Event, s string) error {
	switch m.textIndex {
	case TextSignature, TextExternalID:
		if s == "" {
			return errors.New("gave an empty text; alerts would be folded into one")
		}
		if m.textIndex == TextSignature {
			s = boundedSignature(s)
		}
	case TextDescription:
		e.descriptionTail = ""
	}
	e.Text[m.textIndex] = s
	return nil
}

func (m *mappingEntry) setCustom(e *Event, value any) error {
	custom := CustomField{Name: m.customName, ofShape: m.customName == m.field}
	switch x := value.(type) {
	case string:
		custom.text = x
	case bool:
		custom.rawJSON = strconv.FormatBool(x)
	case time.Time:
		custom.rawJSON = string(AppendTime(nil, x))
	case float64:
		raw, err := json.Marshal(x) // rare, and prints any float correctly
		if err != nil {
			return fmt.Errorf("gave %v, which JSON cannot hold", x)
		}
		custom.rawJSON = string(raw)
	default:
		number, isWhole := wholeNumber(value)
		if m.allowsAnyType && !isWhole {
			raw, err := json.Marshal(value)
			if err != nil {
				return fmt.Errorf("gave %s, which JSON cannot hold", describeValue(value))
			}
			custom.rawJSON = string(raw)
			break
		}
		if !isWhole {
			return fmt.Errorf("gave %s (accepted: text, a number, true or false, a time)", describeValue(value))
		}
		custom.rawJSON = strconv.FormatInt(number, 10)
	}
	e.Custom = append(e.Custom, custom)
	return nil
}

// wholeNumber converts an integer, or a float without a fraction, to int64. It rejects a
// time.Duration, and values that are too large.
func wholeNumber(v any) (int64, bool) {
	r := reflect.ValueOf(v)
	switch {
	case !r.IsValid():
		return 0, false
	case r.CanInt() && r.Type() != reflect.TypeFor[time.Duration]():
		return r.Int(), true
	case r.CanUint() && r.Uint() <= math.MaxInt64:
		return int64(r.Uint()), true
	case r.CanFloat() && r.Float() == math.Trunc(r.Float()) && math.Abs(r.Float()) < 1<<53:
		return int64(r.Float()), true
	}
	return 0, false
}

// describeValue formats a value and its type for an error message, in at most 80 bytes.
func describeValue(v any) string {
	s := fmt.Sprintf("%v (%T)", v, v)
	return ClipEscaped(s, 80)
}
