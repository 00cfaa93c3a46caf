package sdktest

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// null stands for a value that the SDK returns as null. On the wire, values are separated by tabs, and
// null is \N.
const null = "\x00null"

var (
	escape   = strings.NewReplacer("\\", `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)
	unescape = strings.NewReplacer(`\\`, "\\", `\t`, "\t", `\n`, "\n", `\r`, "\r")
)

func encodeLine(fields []string) string {
	all := make([]string, len(fields))
	for i, f := range fields {
		all[i] = escape.Replace(f)
		if f == null {
			all[i] = `\N`
		}
	}
	return strings.Join(all, "\t")
}

func decodeLine(line string) []string {
	all := strings.Split(line, "\t")
	for i, f := range all {
		all[i] = unescape.Replace(f)
		if f == `\N` {
			all[i] = null
		}
	}
	return all
}

// ticks formats a time as .NET ticks: units of 100 ns since the year 1.
func ticks(t time.Time) string {
	if t.IsZero() {
		return null
	}
	return strconv.FormatInt((t.Unix()+62135596800)*1e7+int64(t.Nanosecond()/100), 10)
}

func orNull(s string) string { return cmp.Or(s, null) }

func guidOrZero(s string) string { return cmp.Or(s, "00000000-0000-0000-0000-000000000000") }

func formatBool(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

var fullNameCriteria = regexp.MustCompile(`FullName = '((?:[^']|'')*)'`)

// groupRows returns the id and name of the group whose FullName the criteria select, if it exists.
func (c *client) groupRows(criteria string) [][]string {
	if m := fullNameCriteria.FindStringSubmatch(criteria); m != nil {
		name := strings.ReplaceAll(m[1], "''", "'")
		if _, ok := c.group.Groups()[name]; ok {
			return [][]string{{scomtest.GroupID(name), name}}
		}
	}
	return nil
}

// groupMembers returns the objects of the group with this id. For an empty id it returns nil, which
// means all objects.
func (c *client) groupMembers(id string) ([]string, error) {
	if id == "" {
		return nil, nil
	}
	for name, objects := range c.group.Groups() {
		if scomtest.GroupID(name) == id {
			return append([]string{}, objects...), nil
		}
	}
	return nil, sdkException{"ObjectNotFoundException", "The object " + id + " was not found."}
}

func (c *client) alertRows(group, criteria string, stopAt int) ([][]string, error) {
	objects, err := c.groupMembers(group)
	if err != nil {
		return nil, err
	}
	list, err := c.group.Select(criteria, objects)
	if err != nil {
		return nil, sdkException{"InvalidCriteriaException", "The criteria could not be parsed. " + err.Error()}
	}
	c.mu.Lock()
	c.alertRowCount += len(list)
	c.mu.Unlock()
	rows := make([][]string, len(list))
	for i := range list {
		a := &list[i]
		rows[i] = []string{
			a.ID, c.translatedName(a.Name), orNull(a.Description), orNull(a.Category), strconv.Itoa(a.Severity),
			strconv.Itoa(a.Priority),
			strconv.Itoa(a.ResolutionState), strconv.FormatInt(a.RepeatCount, 10), orNull(a.Owner),
			orNull(a.TicketID), orNull(a.ResolvedBy),
			orNull(a.LastModifiedBy), formatBool(a.IsMonitorAlert), ticks(a.LastModified), ticks(a.TimeAdded),
			ticks(a.TimeRaised), ticks(a.TimeResolved),
			guidOrZero(a.ObjectID), guidOrZero(a.RuleID), orNull(a.ObjectDisplayName), orNull(a.ObjectPath),
			orNull(a.NetbiosComputer), orNull(a.PrincipalName),
			formatBool(a.InMaintenance),
		}
		for _, field := range a.CustomFields {
			rows[i] = append(rows[i], orNull(field))
		}
		rows[i] = append(rows[i], null)
		if stopAt > 0 && i == stopAt {
			rows[i][len(rows[i])-1] = "here"
		}
	}
	return rows, nil
}

// translatedName returns an alert's name in the language of this connection.
func (c *client) translatedName(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.translations[[2]string{c.language, name}], name)
}

// unlistedMonitorRows describes a monitor that the management group has no Rule for. It takes the
// monitor's name from one of its alerts.
func (c *client) unlistedMonitorRows(id string) ([][]string, error) {
	list, err := c.group.Select("MonitoringRuleId = '"+id+"'", nil)
	if err != nil || len(list) == 0 || list[0].MonitorName == "" {
		return nil, sdkException{"ObjectNotFoundException", "The monitor " + id + " was not found."}
	}
	return [][]string{{list[0].MonitorName, "Unlisted.Monitor", "Unlisted", null}}, nil
}

// fieldsPerUpdate is the number of values that the SDK sends for each alert in an update.
const fieldsPerUpdate = 14

func (c *client) updateAlerts(comment string, values []string) ([][]string, error) {
	if strings.HasPrefix(c.role, "Read-") {
		return nil, errNoPermission
	}
	text := func(s string) string {
		if s == null {
			return ""
		}
		return s
	}
	var failures [][]string
	for ; len(values) >= fieldsPerUpdate; values = values[fieldsPerUpdate:] {
		state, _ := strconv.Atoi(values[1])
		exception, message := c.group.Change(values[0], c.user, comment, func(a *scomtest.Alert) {
			a.ResolutionState = state
			a.Owner = text(values[2])
			a.TicketID = text(values[3])
			for i := range a.CustomFields {
				a.CustomFields[i] = text(values[4+i])
			}
		})
		if exception != "" {
			failures = append(failures, []string{values[0], exception, message})
		}
	}
	return failures, nil
}

// resetMonitor makes a monitor healthy in all alerts that it has raised for the object.
func (c *client) resetMonitor(object, monitor string) error {
	list, err := c.group.Select("MonitoringObjectId = '"+object+"' AND MonitoringRuleId = '"+monitor+"'", nil)
	if err != nil || len(list) == 0 {
		return sdkException{"ObjectNotFoundException", "The object " + object + " has no monitor " + monitor + "."}
	}
	for _, a := range list {
		_ = c.group.ResetMonitor(a.ID) // another process may have removed the alert
	}
	return nil
}

// Event is one event as SCOM's database holds it.
type Event struct {
	Number          int
	Publisher       string
	Channel         string
	LoggingComputer string
	Level           int // 1 error, 2 warning, 4 information, 0 no level
	User            string
	Description     string // empty simulates an unknown publisher, whose text cannot be read
	Data            string
	ObjectID        string
	ObjectName      string
	TimeGenerated   time.Time // defaults to the current time
	TimeAdded       time.Time // defaults to the current time
}

// AddEvent adds an event and returns its id.
func (s *Service) AddEvent(e Event) string {
	return s.events.Raise(scomtest.Alert{
		RepeatCount: int64(e.Number), Priority: e.Number, Name: e.Publisher, Category: e.Channel,
		PrincipalName: e.LoggingComputer, Severity: e.Level, Owner: e.User,
		Description: e.Description, Context: e.Data, ObjectID: e.ObjectID, ObjectDisplayName: e.ObjectName,
		TimeRaised: e.TimeGenerated, TimeAdded: e.TimeAdded,
	})
}

// eventProperties maps each property in criteria for events to the alert property that stores it.
var eventProperties = map[string]string{
	"PublisherName": "Name", "Channel": "Category", "LoggingComputer": "PrincipalName", "LevelId": "Severity",
	"User": "Owner", "Number": "Priority",
	"TimeGenerated": "TimeRaised", "TimeAdded": "TimeAdded", "Id": "Id", "MonitoringObjectId": "MonitoringObjectId",
}

var wordOrQuotedText = regexp.MustCompile(`'(?:[^']|'')*'|[A-Za-z]+`)

func (c *client) eventRows(group, criteria string) ([][]string, error) {
	objects, err := c.groupMembers(group)
	if err != nil {
		return nil, err
	}
	unknown := ""
	criteria = wordOrQuotedText.ReplaceAllStringFunc(criteria, func(word string) string {
		if word[0] == '\'' || regexp.MustCompile(`(?i)^(AND|OR|IN|IS|NOT|NULL|LIKE|MATCHES|CONTAINS)$`).MatchString(word) {
			return word
		}
		if eventProperties[word] == "" {
			unknown = word
		}
		return eventProperties[word]
	})
	list, err := c.events.Select(criteria, objects)
	if unknown != "" {
		err = fmt.Errorf("unknown property %s", unknown)
	}
	if err != nil {
		return nil, sdkException{"InvalidCriteriaException", "The criteria could not be parsed. " + err.Error()}
	}
	rows := make([][]string, len(list))
	for i, a := range list {
		level := null
		if a.Severity != 0 {
			level = strconv.Itoa(a.Severity)
		}
		rows[i] = []string{
			a.ID, strconv.Itoa(a.Priority), a.Name, a.Category, a.PrincipalName, level, orNull(a.Owner),
			orNull(a.Description), orNull(a.Context),
			ticks(a.TimeAdded), ticks(a.TimeRaised), guidOrZero(a.ObjectID), orNull(a.ObjectDisplayName),
		}
	}
	return rows, nil
}
