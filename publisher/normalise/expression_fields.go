package normalise

import (
	"maps"
	"reflect"
	"slices"
	"time"
)

// fields is the environment of a Filter on alerts. The expr names are documented in doc.go and in
// the sample files, and renaming one breaks users' settings. The names of this type and of the
// other environment types appear in expr's error messages.
type fields struct {
	ID              string    `expr:"id"`
	Name            string    `expr:"name"`
	Description     string    `expr:"description"`
	Category        string    `expr:"category"`
	Owner           string    `expr:"owner"`
	TicketID        string    `expr:"ticketId"`
	ResolvedBy      string    `expr:"resolvedBy"`
	LastModifiedBy  string    `expr:"lastModifiedBy"`
	ObjectID        string    `expr:"objectId"`
	ObjectName      string    `expr:"objectName"`
	DisplayName     string    `expr:"displayName"`
	Path            string    `expr:"path"`
	NetbiosComputer string    `expr:"netbiosComputer"`
	NetbiosDomain   string    `expr:"netbiosDomain"`
	PrincipalName   string    `expr:"principalName"`
	SiteName        string    `expr:"siteName"`
	MonitorName     string    `expr:"monitorName"`
	AlertSource     string    `expr:"alertSource"`
	CustomField1    string    `expr:"customField1"`
	CustomField2    string    `expr:"customField2"`
	CustomField3    string    `expr:"customField3"`
	CustomField4    string    `expr:"customField4"`
	CustomField5    string    `expr:"customField5"`
	CustomField6    string    `expr:"customField6"`
	CustomField7    string    `expr:"customField7"`
	CustomField8    string    `expr:"customField8"`
	CustomField9    string    `expr:"customField9"`
	CustomField10   string    `expr:"customField10"`
	Host            string    `expr:"host"`
	ManagementGroup string    `expr:"managementGroup"`
	Severity        string    `expr:"severity"`
	Priority        string    `expr:"priority"`
	ResolutionState int       `expr:"resolutionState"`
	RepeatCount     int       `expr:"repeatCount"`
	Closed          bool      `expr:"closed"`
	IsMonitorAlert  bool      `expr:"isMonitorAlert"`
	InMaintenance   bool      `expr:"inMaintenance"`
	LastModified    time.Time `expr:"lastModified"`
	TimeAdded       time.Time `expr:"timeAdded"`
	Rule            string    `expr:"rule"`
	RuleName        string    `expr:"ruleName"`
	ManagementPack  string    `expr:"managementPack"`
	TargetClass     string    `expr:"targetClass"`
	Knowledge       string    `expr:"knowledge"`
}

// mappingFields is the environment of a Mapping on alerts.
type mappingFields struct {
	fields
	Event eventFields `expr:"event"`
}

// eventFields is the event before Mapping is applied, as expressions see it. The section "What an
// event is" in doc.go describes the fields.
type eventFields struct {
	Signature     string `expr:"signature"`
	ExternalID    string `expr:"external_id"`
	Source        string `expr:"source"`
	SourceID      string `expr:"source_id"`
	Manager       string `expr:"manager"`
	Agent         string `expr:"agent"`
	AgentLocation string `expr:"agent_location"`
	Class         string `expr:"class"`
	Type          string `expr:"type"`
	Severity      int    `expr:"severity"`
	Description   string `expr:"description"`
	AgentTime     int    `expr:"agent_time"`

	// Title, Link and Page are empty unless the Mapping may read them. They are left out of JSON, so
	// that toJSON(event) gives the same text as in release 0.6.0.
	Title string `expr:"title" json:"-"`
	Link  string `expr:"link" json:"-"`
	Page  string `expr:"page" json:"-"`
}

// language defines the fields that expressions can use for one kind of row: alerts or SCOM events.
type language struct {
	filterEnv, mappingEnv any               // empty environments, for type checking
	rowType               reflect.Type      // the struct of the fields that both environments have
	fieldKinds            map[string]string // the reflect.Kind of each field, as text; read only
}

var (
	alertLanguage     = newLanguage(fields{}, mappingFields{})
	scomEventLanguage = newLanguage(entryFields{}, entryMappingFields{})
)

// newLanguage returns the language of two environments. They are structs, although expressions run with
// pointers to them, because expr would otherwise look up each field by its name at run time.
func newLanguage(filterEnv, mappingEnv any) language {
	l := language{
		filterEnv:  filterEnv,
		mappingEnv: mappingEnv,
		rowType:    reflect.TypeOf(filterEnv),
		fieldKinds: map[string]string{},
	}
	for f := range l.rowType.Fields() {
		if f.IsExported() {
			l.fieldKinds[f.Tag.Get("expr")] = f.Type.Kind().String()
		}
	}
	return l
}

func (l *language) fieldNames() []string { return slices.Sorted(maps.Keys(l.fieldKinds)) }
