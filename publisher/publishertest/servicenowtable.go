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

// nowValues are the fields of a row that the user may read, including those reached through a reference.
type nowValues map[string]string

func (s *ServiceNow) front(w http.ResponseWriter, r *http.Request) bool {
	s.setDate(w)
	if r.Method != http.MethodGet || strings.Replace(r.URL.Path, "/now/v2/", "/now/", 1) != ServiceNowAlertsPath {
		return false
	}
	s.serveRead(w, r, s.read)
	return true
}

func (s *ServiceNow) read(h http.Header, r *http.Request) (int, object) {
	q := r.URL.Query()
	offset, badOffset := strconv.Atoi(cmp.Or(q.Get("sysparm_offset"), "0"))
	limit, badLimit := strconv.Atoi(cmp.Or(q.Get("sysparm_limit"), "10000"))
	switch {
	case s.conditions.ReadStatus != 0:
		return s.conditions.ReadStatus, nowError(http.StatusText(s.conditions.ReadStatus))
	case !s.access.LoggedOn(r):
		return http.StatusUnauthorized, nowError("User Not Authenticated")
	case s.setup.NoReadRole:
		return http.StatusForbidden, nowError("User Not Authorized")
	case badOffset != nil, badLimit != nil, offset < 0, limit < 1:
		return http.StatusBadRequest, nowError("sysparm_offset or sysparm_limit is out of range")
	case cmp.Or(q.Get("sysparm_display_value"), "false") != "false", strings.Contains(q.Get("sysparm_query"), "^NQ"):
		return http.StatusNotImplemented, nowError("display values and NQ are not simulated")
	}
	found := s.find(q.Get("sysparm_query"))
	if q.Get("sysparm_no_count") != "true" {
		h.Set("X-Total-Count", strconv.Itoa(len(found)))
	}
	if q.Get("sysparm_suppress_pagination_header") != "true" && len(found) > limit {
		h.Set("Link", pageLinks(r, offset, limit, len(found)))
	}
	result := []object{}
	for _, row := range pageOf(found, offset, limit) {
		if s.setup.HideRow == nil || !s.setup.HideRow(row["message_key"]) {
			result = append(result, row.render(r.Host, q))
		}
	}
	return http.StatusOK, object{"result": result}
}

func nowError(message string) object {
	return object{"error": object{"message": message}, "status": "failure"}
}

func pageLinks(r *http.Request, offset, limit, total int) string {
	link := func(relation string, offset int) string {
		q := r.URL.Query()
		q.Set("sysparm_offset", strconv.Itoa(offset))
		address := url.URL{Scheme: "https", Host: r.Host, Path: r.URL.Path, RawQuery: q.Encode()}
		if r.TLS == nil && strings.HasPrefix(r.Host, "127.") { // elsewhere the test's listener may have added TLS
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

// find applies an encoded query. Rows that it does not order are in the order of their ids, which is arbitrary.
func (s *ServiceNow) find(query string) []nowValues {
	var rows []nowValues
	for _, r := range s.rows {
		rows = append(rows, s.values(r))
	}
	var orders []string
	var clauses [][]string // a row must meet one condition of each
	for part := range strings.SplitSeq(query, "^") {
		if order, is := strings.CutPrefix(part, "ORDERBY"); is {
			orders = append(orders, order)
		} else if other, is := strings.CutPrefix(part, "OR"); is && len(clauses) > 0 {
			clauses[len(clauses)-1] = append(clauses[len(clauses)-1], other)
		} else {
			clauses = append(clauses, []string{part})
		}
	}
	for _, clause := range clauses {
		rows = slices.DeleteFunc(rows, func(row nowValues) bool { return row.fails(clause, s.now()) })
	}
	for _, order := range slices.Backward(append(orders, "sys_id")) {
		field, descending := strings.CutPrefix(order, "DESC")
		slices.SortStableFunc(rows, func(a, b nowValues) int {
			if descending {
				a, b = b, a
			}
			return strings.Compare(a[field], b[field])
		})
	}
	return rows
}

var (
	nowCondition = regexp.MustCompile(`^([a-z_.]+)(!=|>=|<=|=|>|<|STARTSWITH|ENDSWITH|LIKE|IN|ISEMPTY|ISNOTEMPTY|RELATIVEGT|RELATIVELT)`)
	nowRelative  = regexp.MustCompile(`^@(minute|hour)@ago@(\d+)$`)
)

// fails reports whether a row meets none of the conditions. Invalid ones are dropped, so they exclude no row.
func (v nowValues) fails(conditions []string, now time.Time) bool {
	failed := false
	for _, condition := range conditions {
		met, valid := v.meets(condition, now)
		if met {
			return false
		}
		failed = failed || valid
	}
	return failed
}

func (v nowValues) meets(condition string, now time.Time) (met, valid bool) {
	parts := nowCondition.FindStringSubmatch(condition)
	if parts == nil {
		return false, false
	}
	got, known := v[parts[1]]
	if !known {
		return false, false
	}
	operator, want := parts[2], condition[len(parts[0]):]
	if strings.HasPrefix(operator, "RELATIVE") {
		span := nowRelative.FindStringSubmatch(want)
		if span == nil {
			return false, false
		}
		ago, _ := time.ParseDuration(span[2] + span[1][:1]) // such as 5m or 2h
		want = now.Add(-ago).Format(time.DateTime)
	}
	return holds(got, operator, want), true
}

func holds(got, operator, want string) bool {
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
	case "LIKE":
		return strings.Contains(got, want)
	}
	return slices.Contains(strings.Split(want, ","), got)
}

func (s *ServiceNow) values(r *nowRow) nowValues {
	number := fmt.Sprintf("Alert%07d", 10_000+r.number)
	v := nowValues{
		"sys_id": sysID(number), "number": number, "state": r.state, "acknowledged": strconv.FormatBool(r.acknowledged),
		"sys_updated_by": r.updated.by, "sys_updated_on": r.updated.at.Format(time.DateTime), "assigned_to": "", "assigned_to.name": "",
		"incident": "", "incident.number": "", "incident.state": "", "incident.sys_updated_by": "", "incident.sys_updated_on": "",
	}
	maps.Copy(v, r.columns)
	if i := r.incident; i != nil {
		v["incident"], v["incident.number"], v["incident.state"] = sysID(i.number), i.number, "1"
		v["incident.sys_updated_by"], v["incident.sys_updated_on"] = i.updated.by, i.updated.at.Format(time.DateTime)
		if i.resolved {
			v["incident.state"] = "6"
		}
	}
	for _, name := range s.setup.HiddenFields {
		delete(v, name)
	}
	return v
}

func sysID(number string) string { return fmt.Sprintf("%x", hashed([]byte(number))) }

func (v nowValues) render(host string, q url.Values) object {
	o, fields := object{}, q.Get("sysparm_fields")
	wanted := strings.Split(fields, ",")
	for name, value := range v {
		if slices.Contains(wanted, name) || fields == "" && !strings.Contains(name, ".") {
			o[name] = value
		}
	}
	if task, _ := o["incident"].(string); task != "" && q.Get("sysparm_exclude_reference_link") != "true" {
		o["incident"] = object{"link": "https://" + host + "/api/now/table/task/" + task, "value": task}
	}
	return o
}
