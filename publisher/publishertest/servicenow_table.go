package publishertest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ServiceNowAlertsPath is where the Table API lists alerts.
const ServiceNowAlertsPath = "/api/now/table/em_alert"

func (s *ServiceNow) serveOther(w http.ResponseWriter, r *http.Request) bool {
	s.setDate(w)
	if r.Method != http.MethodGet || strings.Replace(r.URL.Path, "/now/v2/", "/now/", 1) != ServiceNowAlertsPath {
		return false
	}
	s.serveRead(w, r, s.handleRead)
	return true
}

func (s *ServiceNow) handleRead(header http.Header, r *http.Request) (int, object) {
	query := r.URL.Query()
	offset, offsetErr := strconv.Atoi(cmp.Or(query.Get("sysparm_offset"), "0"))
	limit, limitErr := strconv.Atoi(cmp.Or(query.Get("sysparm_limit"), "10000"))
	switch {
	case s.conditions.ReadStatus != 0:
		return s.conditions.ReadStatus, snowError(http.StatusText(s.conditions.ReadStatus))
	case !s.access.LoggedOn(r):
		return http.StatusUnauthorized, snowError("User Not Authenticated")
	case s.setup.NoReadRole:
		return http.StatusForbidden, snowError("User Not Authorized")
	case offsetErr != nil, limitErr != nil, offset < 0, limit < 1:
		return http.StatusBadRequest, snowError("sysparm_offset or sysparm_limit is out of range")
	case cmp.Or(query.Get("sysparm_display_value"), "false") != "false",
		strings.Contains(query.Get("sysparm_query"), "^NQ"):
		return http.StatusNotImplemented, snowError("display values and NQ are not simulated")
	}

	found := s.findRows(query.Get("sysparm_query"))
	if query.Get("sysparm_no_count") != "true" {
		header.Set("X-Total-Count", strconv.Itoa(len(found)))
	}
	if query.Get("sysparm_suppress_pagination_header") != "true" && len(found) > limit {
		header.Set("Link", pageLinks(r, offset, limit, len(found)))
	}

	result := []object{}
	for _, row := range pageOf(found, offset, limit) {
		if s.setup.HideRow == nil || !s.setup.HideRow(row.columns["message_key"]) {
			result = append(result, s.render(row, r.Host, query))
		}
	}
	return http.StatusOK, object{"result": result}
}

func snowError(message string) object {
	return object{"error": object{"message": message}, "status": "failure"}
}

func pageLinks(r *http.Request, offset, limit, total int) string {
	link := func(relation string, offset int) string {
		q := r.URL.Query()
		q.Set("sysparm_offset", strconv.Itoa(offset))
		address := url.URL{Scheme: "https", Host: r.Host, Path: r.URL.Path, RawQuery: q.Encode()}
		if r.TLS == nil && strings.HasPrefix(r.Host, "127.") { // on other hosts, the test's listener may have added TLS
			address.Scheme = "http"
		}
		return fmt.Sprintf("<%s>;rel=%q", &address, relation)
	}
	links := []string{link("first", 0)}
	if offset > 0 {
		links = append(links, link("prev", max(0, offset-limit)))
	}
	if offset+limit < total {
		links = append(links, link("next", offset+limit))
	}
	return strings.Join(append(links, link("last", (total-1)/limit*limit)), ",")
}

// findRows returns the rows that match an encoded query. Ties in the order are broken by sys_id,
// which is arbitrary.
func (s *ServiceNow) findRows(query string) []*snowAlertRow {
	var orders []string
	var clauses [][]func(*snowAlertRow) bool // a row must meet at least one condition in each clause
	const caret = "\x00"                     // placeholder for ^^, which is a literal ^ in a value
	for part := range strings.SplitSeq(strings.ReplaceAll(query, "^^", caret), "^") {
		if order, is := strings.CutPrefix(part, "ORDERBY"); is {
			orders = append(orders, order)
			continue
		}
		part, isOr := strings.CutPrefix(part, "OR")
		if !isOr || len(clauses) == 0 {
			clauses = append(clauses, nil)
		}
		if meets := s.parseCondition(strings.ReplaceAll(part, caret, "^")); meets != nil {
			clauses[len(clauses)-1] = append(clauses[len(clauses)-1], meets)
		}
	}

	rows := slices.Clone(s.rows)
	for _, clause := range clauses {
		rows = slices.DeleteFunc(rows, func(r *snowAlertRow) bool {
			return len(clause) > 0 && !slices.ContainsFunc(clause, func(meets func(*snowAlertRow) bool) bool { return meets(r) })
		})
	}
	s.sortRows(rows, append(orders, "sys_id"))
	return rows
}

// sortRows sorts by the given fields. It reads each value only once, so that a table of 60,000 rows
// stays fast.
func (s *ServiceNow) sortRows(rows []*snowAlertRow, orders []string) {
	var values [][]string
	var signs []int
	for _, order := range orders {
		name, descending := strings.CutPrefix(order, "DESC")
		if read := s.fieldReader(name); read != nil {
			column := make([]string, len(rows))
			for n, r := range rows {
				column[n] = read(r)
			}
			values = append(values, column)
			signs = append(signs, map[bool]int{false: 1, true: -1}[descending])
		}
	}

	indices := make([]int, len(rows))
	unordered := slices.Clone(rows)
	for n := range indices {
		indices[n] = n
	}
	slices.SortFunc(indices, func(a, b int) int {
		for n, column := range values {
			if c := strings.Compare(column[a], column[b]); c != 0 {
				return c * signs[n]
			}
		}
		return a - b
	})
	for n, index := range indices {
		rows[n] = unordered[index]
	}
}

var (
	snowConditionPattern = regexp.MustCompile(
		`^([a-z_.]+)(!=|>=|<=|=|>|<|STARTSWITH|ENDSWITH|LIKE|IN|ISEMPTY|ISNOTEMPTY|RELATIVEGT|RELATIVELT)`)
	snowRelativeTimePattern = regexp.MustCompile(`^@(minute|hour)@ago@(\d+)$`)
)

// parseCondition compiles one condition of a query. It returns nil for an invalid condition, which
// is ignored, and so excludes no row.
func (s *ServiceNow) parseCondition(text string) func(*snowAlertRow) bool {
	parts := snowConditionPattern.FindStringSubmatch(text)
	if parts == nil || s.setup.NoConditions {
		return nil
	}
	read := s.fieldReader(parts[1])
	operator := parts[2]
	want := text[len(parts[0]):]
	switch {
	case read == nil:
		return nil
	case operator == "IN": // a value cannot contain a comma
		list := strings.Split(want, ",")
		slices.Sort(list)
		return func(r *snowAlertRow) bool {
			_, found := slices.BinarySearch(list, read(r))
			return found
		}
	case strings.HasPrefix(operator, "RELATIVE"):
		span := snowRelativeTimePattern.FindStringSubmatch(want)
		if span == nil {
			return nil
		}
		ago, _ := time.ParseDuration(span[2] + span[1][:1]) // such as 5m or 2h
		want = s.now().Add(-ago).Format(time.DateTime)
	}
	return func(r *snowAlertRow) bool { return conditionMatches(read(r), operator, want) }
}

func conditionMatches(got, operator, want string) bool {
	switch operator {
	case "=", "ISEMPTY":
		return got == want
	case "!=", "ISNOTEMPTY":
		return got != want
	case ">", "RELATIVEGT":
		return got > want
	case "<", "RELATIVELT":
		return got < want
	case ">=":
		return got >= want
	case "<=":
		return got <= want
	case "STARTSWITH":
		return strings.HasPrefix(got, want)
	case "ENDSWITH":
		return strings.HasSuffix(got, want)
	}
	return strings.Contains(got, want) // LIKE
}

// eventColumns are the fields that events fill.
var eventColumns = []string{
	"message_key", "source", "event_class", "node", "type", "resource", "metric_name", "description", "additional_info",
	"severity",
	"last_event_time", "last_remote_time", "initial_event_time", "initial_remote_time", "sys_created_on", "sys_created_by",
}

// rowFields are the other fields of a row, including those reached through a reference.
var rowFields = map[string]func(*snowAlertRow) string{
	"sys_id":           func(r *snowAlertRow) string { return r.id },
	"number":           func(r *snowAlertRow) string { return r.number },
	"state":            func(r *snowAlertRow) string { return r.state },
	"acknowledged":     func(r *snowAlertRow) string { return strconv.FormatBool(r.acknowledged) },
	"sys_updated_by":   func(r *snowAlertRow) string { return r.updated.by },
	"sys_updated_on":   func(r *snowAlertRow) string { return r.updated.stamp() },
	"assigned_to":      noValue,
	"assigned_to.name": noValue,

	"incident":        ofIncident(func(i *snowIncident) string { return sysID(i.number) }),
	"incident.number": ofIncident(func(i *snowIncident) string { return i.number }),
	"incident.state": ofIncident(func(i *snowIncident) string {
		return map[bool]string{false: "1", true: "6"}[i.resolved()]
	}),
	"incident.sys_updated_by": ofIncident(func(i *snowIncident) string { return i.updated.by }),
	"incident.sys_updated_on": ofIncident(func(i *snowIncident) string { return i.updated.stamp() }),
	"incident.resolved_at":    ofIncident(func(i *snowIncident) string { return i.resolution.stamp() }),
	"incident.resolved_by.user_name": ofIncident(func(i *snowIncident) string {
		if i.resolution.by == "system" { // this user has no record in the table of users
			return ""
		}
		return i.resolution.by
	}),
}

func noValue(*snowAlertRow) string { return "" }

func ofIncident(read func(*snowIncident) string) func(*snowAlertRow) string {
	return func(r *snowAlertRow) string {
		if r.incident == nil {
			return ""
		}
		return read(r.incident)
	}
}

func (u snowUpdate) stamp() string {
	if u.at.IsZero() {
		return ""
	}
	return u.at.Format(time.DateTime)
}

// fieldReader returns a function that reads the field from a row, or nil if the field does not
// exist or is hidden.
func (s *ServiceNow) fieldReader(name string) func(*snowAlertRow) string {
	switch {
	case s.hides(name):
		return nil
	case slices.Contains(eventColumns, name):
		return func(r *snowAlertRow) string { return r.columns[name] }
	}
	return rowFields[name]
}

func (s *ServiceNow) hides(name string) bool {
	return slices.ContainsFunc(s.setup.HiddenFields, func(hidden string) bool {
		prefix, isWildcard := strings.CutSuffix(hidden, "*")
		matchesWildcard := isWildcard && strings.HasPrefix(name, prefix)
		return name == hidden || matchesWildcard
	})
}

func sysID(number string) string { return fmt.Sprintf("%x", hashID([]byte(number))) }

func (s *ServiceNow) render(r *snowAlertRow, host string, q url.Values) object {
	rendered := object{}
	wanted := strings.Split(q.Get("sysparm_fields"), ",")
	if q.Get("sysparm_fields") == "" {
		wanted = slices.AppendSeq(slices.Clone(eventColumns), maps.Keys(rowFields))
		wanted = slices.DeleteFunc(wanted, func(name string) bool { return strings.Contains(name, ".") })
	}
	for _, name := range wanted {
		if read := s.fieldReader(name); read != nil {
			rendered[name] = read(r)
		} else if s.setup.HiddenAreEmpty && s.hides(name) {
			rendered[name] = ""
		}
	}
	if task, _ := rendered["incident"].(string); task != "" && q.Get("sysparm_exclude_reference_link") != "true" {
		rendered["incident"] = object{"link": "https://" + host + "/api/now/table/task/" + task, "value": task}
	}
	return rendered
}
