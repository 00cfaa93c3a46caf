package normalise

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/redact"
)

// MaxEventBytes is the largest event that Moogsoft keeps. It acknowledges larger ones, and then
// drops them.
const MaxEventBytes = 64_000

// Config holds everything that an event depends on besides the alert. The zero value is valid for
// every field except ManagementGroup and Cluster, which are part of signatures. Without these two,
// Compile is only useful to check settings.
type Config struct {
	ManagementGroup  string
	Cluster          string // identifies this connector in the signatures of its alarms and heartbeats
	ConnectorAddress string // where Moogsoft's scripts (moobots) send close requests
	Node             string // this node's NodeID
	WebConsole       string // address of SCOM's web console, without a trailing slash; empty means no links
	// SeverityMap gives Moogsoft's severity, 0-5, for the keys Closed, Information, Warning,
	// Error+Low, Error+Normal, Error+High and Unknown. A missing key has its default. The key
	// Resolved is optional and has no default.
	SeverityMap map[string]int
	Filter      string            // an expression; empty selects all alerts
	Mapping     map[string]string // event field -> expression
	// GlobalFilter is an expression that an alert must pass in addition to Filter. Empty selects
	// all alerts.
	GlobalFilter string
	// Computers lists the hosts whose alerts are selected, with * for any part of a name. Empty
	// selects all hosts.
	Computers []string
	Unless    []Team // an alert that one of these selects is not selected
	Shape     *Shape // nil means MoogsoftShape
	Closes    CloseConfig
	// EndsAtResolved means that the event of a Resolved alert ends the alert, like a close.
	EndsAtResolved bool
	// ForSCOMEvents means that the input is SCOM's events instead of its alerts. Filter and Mapping
	// then see the fields of events.
	ForSCOMEvents bool
	// MaxEventBytes, if positive, lowers the size limit below the constant MaxEventBytes.
	MaxEventBytes int
}

// Fault is an error in one setting. Key is spelled as in the file: "Filter", "Mapping.source",
// "SeverityMap.Closed".
type Fault struct {
	Key string
	Err error
}

// Error hides the credentials in URLs, because an expression's error can quote its text or its
// value.
func (f *Fault) Error() string { return f.Key + ": " + redact.URLAccounts(f.Err.Error()) }

func (f *Fault) Unwrap() error { return f.Err }

// Normaliser turns alerts into events. It is safe for concurrent use. Create it with Compile; the
// zero value cannot be used.
type Normaliser struct {
	cfg             Config
	language        *language
	signaturePrefix string // precedes the alert's id in a default signature
	severities      severityTable
	selectors       []*selector         // Filter before GlobalFilter, without the empty ones
	needs           alert.WorkflowNeeds // the look-ups of rules that the expressions require
	mapping         []mappingEntry
	keys            keySpec
	computers       []Computer
	shared          *SharedResults // nil outside a preview

	teams       []compiledTeam
	teamLedgers TeamLedgers // nil if each alert counts as new

	readsTitle, readsLink bool // the mapping may read event.title; event.link or event.page

	evaluators sync.Pool     // of *evaluator
	events     sync.Pool     // of *Event
	errorCount atomic.Uint64 // expressions that failed at run time
	lastError  atomic.Pointer[Fault]
}

// Compile checks the settings and returns a Normaliser for them. Its error joins one *Fault for
// each invalid setting, which FaultsOf extracts.
func Compile(cfg Config) (*Normaliser, error) {
	cfg.Shape = cmp.Or(cfg.Shape, MoogsoftShape)
	n := &Normaliser{cfg: cfg}
	n.cfg.ManagementGroup = strings.ToValidUTF8(cfg.ManagementGroup, string(utf8.RuneError))
	if n.cfg.MaxEventBytes <= 0 || n.cfg.MaxEventBytes > MaxEventBytes {
		n.cfg.MaxEventBytes = MaxEventBytes
	}
	n.signaturePrefix = SignaturePrefix(n.cfg.ManagementGroup)
	n.language = &alertLanguage
	if cfg.ForSCOMEvents {
		n.language = &scomEventLanguage
	}
	n.evaluators.New = func() any {
		ev := n.language.newEvaluator(&n.cfg)
		ev.omitsID = !n.usesField("id")
		return ev
	}
	n.events.New = func() any { return new(Event) }

	var faults, mappingFaults []error
	n.severities, faults = compileSeverities(cfg.SeverityMap)
	if cfg.EndsAtResolved {
		n.severities.resolved = n.severities.closed
		n.severities.hasResolved = true
	}
	for _, setting := range []struct{ key, text string }{
		{key: FilterKey, text: cfg.Filter},
		{key: GlobalFilterKey, text: cfg.GlobalFilter},
	} {
		if strings.TrimSpace(setting.text) == "" {
			continue
		}
		s, err := n.language.newSelector(setting.key, setting.text)
		if err != nil {
			faults = append(faults, &Fault{Key: setting.key, Err: err})
			continue
		}
		n.selectors = append(n.selectors, s)
	}
	n.mapping, mappingFaults = n.language.compileMapping(cfg.Mapping, cfg.Shape)
	n.computers = lists.Map(cfg.Computers, newComputer)
	faults = slices.Concat(faults, mappingFaults, workflowKeyFaults(cfg.Shape, cfg.Closes, n.mapping), n.compileTeams())
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}

	n.keys = keySpecOf(cfg.Shape, cfg.Closes, n.mapping)
	n.readsTitle = mayRead(n.mapping, titleField)
	n.readsLink = mayRead(n.mapping, linkField) || mayRead(n.mapping, pageField)
	for _, m := range n.mapping {
		n.needs.Mapping = max(n.needs.Mapping, m.expr.workflowNeed())
	}
	for _, s := range n.selectors {
		n.needs.Filter = max(n.needs.Filter, s.workflowNeed())
	}
	return n, nil
}

// usesField reports whether a filter or the Mapping reads the field.
func (n *Normaliser) usesField(name string) bool {
	return slices.ContainsFunc(n.selectors, func(s *selector) bool { return slices.Contains(s.uses, name) }) ||
		slices.ContainsFunc(n.mapping, func(m mappingEntry) bool { return slices.Contains(m.expr.uses, name) })
}

// FaultsOf returns the faults in an error from Compile.
func FaultsOf(err error) []*Fault {
	if f, ok := err.(*Fault); ok { //nolint:errorlint // walks the tree itself
		return []*Fault{f}
	}
	joined, ok := err.(interface{ Unwrap() []error }) //nolint:errorlint // walks the tree itself
	if !ok {
		return nil
	}
	var faults []*Fault
	for _, e := range joined.Unwrap() {
		faults = append(faults, FaultsOf(e)...)
	}
	return faults
}

// Wants reports whether the alert passes Filter, GlobalFilter, Computers and Unless.
// An alert passes a filter that fails at run time, because a mistake in an expression must not lose
// alerts. It also passes a filter that may select it once its Workflow has been looked up.
func (n *Normaliser) Wants(a *alert.Alert) bool { return n.evaluate(a)&mayBeTrue != 0 }

// SurelyWants is like Wants, but returns false if the result depends on a Workflow that has not
// been looked up.
func (n *Normaliser) SurelyWants(a *alert.Alert) bool { return n.evaluate(a) == mayBeTrue }

// ExcludesWithoutGlobalFilter reports whether Filter or Computers exclude the alert.
func (n *Normaliser) ExcludesWithoutGlobalFilter(a *alert.Alert) bool {
	if n.computers != nil && !matchesAnyComputer(n.computers, a) {
		return true
	}
	hasFilter := len(n.selectors) > 0 && n.selectors[0].key == FilterKey
	return hasFilter && n.evaluateSelector(n.selectors[0], a) == mayBeFalse
}

func (n *Normaliser) evaluate(a *alert.Alert) truthSet {
	own := n.evaluateOwnSelection(a)
	if own == mayBeFalse || len(n.teams) == 0 {
		return own
	}
	isLeft, _ := n.evaluateTeams(a)
	if isLeft == mayBeFalse {
		return mayBeFalse
	}
	return own | isLeft
}

func (n *Normaliser) evaluateOwnSelection(a *alert.Alert) truthSet {
	if n.computers != nil && !matchesAnyComputer(n.computers, a) {
		return mayBeFalse
	}

	combined := mayBeTrue
	for _, s := range n.selectors {
		result := n.evaluateShared(s, a)
		if result == mayBeFalse {
			return mayBeFalse
		}
		combined |= result
	}
	return combined
}

func (n *Normaliser) evaluateSelector(s *selector, a *alert.Alert) truthSet {
	if a.Computer == "" {
		return n.evaluateWithGuessedHost(s, a)
	}
	return n.evaluateFilter(s, a, s.listedHostNames(a))
}

func (n *Normaliser) evaluateFilter(s *selector, a *alert.Alert, names hostNames) truthSet {
	if s.hostTest != nil && names.withInstance == "" && !s.hostTest(names.host) {
		return mayBeFalse
	}
	ev := n.evaluators.Get().(*evaluator)
	defer n.evaluators.Put(ev)
	ev.loadAlert(a, names.host, n.cfg.ManagementGroup)
	result, err := ev.evaluateFilter(s.filter, filterInput{hostNames: names, workflowMissing: a.Workflow == nil})
	if err != nil {
		n.recordError(s.key, err)
		return mayBeTrue
	}
	return result
}

// Append appends the alert's event, as at most MaxEventBytes of JSON. If the event would be longer,
// its longest texts are shortened and listed in custom_info.scom.truncated. If that is not enough,
// Append returns dst unchanged and an error.
func (n *Normaliser) Append(dst []byte, a *alert.Alert) ([]byte, error) {
	var e Event
	if n.cfg.ForSCOMEvents {
		e = n.defaultLogEvent(a)
	} else {
		e = n.defaultEvent(a)
	}
	if n.mapping != nil {
		n.applyMapping(&e, a)
	}
	return n.appendBounded(dst, &e)
}

// AppendSelfEvent appends an event about the connector itself, with the same size limit as Append.
func (n *Normaliser) AppendSelfEvent(dst []byte, self alert.SelfEvent) ([]byte, error) {
	cluster := cmp.Or(n.cfg.Cluster, n.cfg.ManagementGroup)
	signature := boundedSignature("scomconnector::" + cluster + "::" + self.Kind)
	e := Event{normaliser: n, Severity: min(max(self.Severity, 0), 5), AgentTime: unixSeconds(self.At)}
	e.IsTest = self.Kind == alert.KindProbe
	if self.Headline != "" {
		e.headline = ClipChars(OneLine(self.Headline), maxHeadlineChars)
		e.pageURL = cmp.Or(self.PageURL, n.cfg.ConnectorAddress)
		if !n.cfg.Shape.HasSummary && !e.EndsAlert() {
			self.Description = human.Join(" Status page: ", e.headline+". "+self.Description, e.pageURL)
		}
	}

	e.Text = [textCount]string{
		TextSignature:     signature,
		TextExternalID:    signature,
		TextSource:        n.cfg.Node,
		TextSourceID:      n.cfg.Node,
		TextManager:       "SCOM",
		TextAgent:         "scomconnector",
		TextAgentLocation: n.cfg.ManagementGroup,
		TextClass:         self.Class,
		TextType:          self.Class,
		TextDescription:   self.Description,
	}
	if n.cfg.Shape == ListedShape {
		n.applyToSelfEvent(&e, self)
	}
	return n.appendBounded(dst, &e)
}

// MakesSameEventsAs reports whether both are sure to make the same event of each alert. That is not
// sure with a Mapping, whose expressions may fail.
func (n *Normaliser) MakesSameEventsAs(other *Normaliser) bool {
	cfg := n.cfg
	cfg.Filter = other.cfg.Filter
	cfg.GlobalFilter = other.cfg.GlobalFilter
	cfg.Computers = other.cfg.Computers
	return len(cfg.Mapping) == 0 && reflect.DeepEqual(cfg, other.cfg)
}

// ErrorCount returns how many evaluations of expressions have failed at run time.
func (n *Normaliser) ErrorCount() uint64 { return n.errorCount.Load() }

// LastError returns the newest error that ErrorCount has counted, or nil.
func (n *Normaliser) LastError() error {
	if f := n.lastError.Load(); f != nil {
		return f
	}
	return nil
}

func (n *Normaliser) recordError(key string, err error) {
	n.errorCount.Add(1)
	n.lastError.Store(&Fault{Key: key, Err: err})
}

// appendBounded appends e as JSON, shortened to the size limit if necessary.
func (n *Normaliser) appendBounded(dst []byte, e *Event) ([]byte, error) {
	start := len(dst)
	dst = n.encode(dst, e)
	size := len(dst) - start
	if size <= n.cfg.MaxEventBytes {
		return dst, nil
	}

	dst, ok := n.shorten(dst[:start], size, *e)
	if !ok {
		remedy := "raise MaxPayloadSizeInMB"
		if n.cfg.MaxEventBytes == MaxEventBytes {
			remedy = "see what Mapping adds to it"
		}
		return dst, fmt.Errorf("event has %d bytes and cannot be shortened to the %d allowed: %s",
			size, n.cfg.MaxEventBytes, remedy)
	}
	return dst, nil
}
