package rest

import (
	"cmp"
	"encoding/json/v2"
	"net/http"
	"path"
	"regexp"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// The paths that describe a workflow, which is SCOM's term for a rule or monitor that raises
// alerts. All SCOM versions have them. Each is followed by an id.
const (
	PathRule      = "/data/ruleInformation"
	PathMonitor   = "/data/monitorInformation"
	PathKnowledge = "/data/knowledgeArticle/alert"
)

// NoSuchObject reports whether an error says for certain that the object at requestPath does not
// exist. Words such as "not found" are also used about a database server. So they count only if the
// message also has the requested id and "ManagementPack", which begins the SDK's type names for
// rules and monitors. The translations have not been seen in a real error.
func NoSuchObject(requestPath string, status int, body []byte) bool {
	message := SCOMErrorMessage(body)
	noRule := strings.Contains(message, "ManagementPack") && mentions(message, path.Base(requestPath)) &&
		mentions(message, "not found", "nicht gefunden", "introuvable", "no se encontró", "non trovato",
			"não foi encontrado", "не найден", "見つかりません", "找不到", "未找到", "찾을 수 없")
	if message == "" {
		return false
	}
	return noRule || status == http.StatusNotFound || ClassifyError(ErrorSummary(body)) == NoObject
}

// ParseRuleID returns the id of an alert's rule or monitor from a response of PathAlertDetails or
// PathAlertInformation. The id is zero if the alert has neither.
func ParseRuleID(body []byte) (alert.ID, error) {
	members, err := ParseObject(body)
	if err != nil {
		return alert.ID{}, err
	}
	err = ErrUnreadable
	for _, name := range []string{"monitorId", "ruleId", "typeSourceId"} {
		m := findMember(members, name)
		if m == nil {
			continue
		}
		var id alert.ID
		if id, err = alert.ParseID(cmp.Or(valueText(m.value), id.String())); err != nil {
			return alert.ID{}, ErrUnreadable
		}
		if !id.IsZero() {
			return id, nil
		}
	}
	return alert.ID{}, err
}

// workflowIdentifier matches SCOM's identifier of a rule or monitor,
// 1|PACK/TOKEN|VERSION|WORKFLOW||. It captures the names of the management pack and of the rule or
// monitor. An unsealed (unsigned) pack has no TOKEN.
var workflowIdentifier = regexp.MustCompile(`^\d+\|([^|/\s]+)(?:/\w*)?\|[\d.]*\|([^|\s]+)\|`)

// ParseWorkflow reads the names of a rule or monitor from a response of PathRule or PathMonitor.
// The response is a table of labels and values. Its rows are recognised by their values, because
// their labels may be translated.
func ParseWorkflow(body []byte) (alert.Workflow, error) {
	var names workflowNames
	var table struct{ Rows []struct{ Value any } }
	if json.Unmarshal(unwrapArray(body), &table, lenientJSON) != nil {
		return alert.Workflow{}, ErrUnreadable
	}
	for _, row := range table.Rows {
		value, _ := row.Value.(string)
		if parts := workflowIdentifier.FindStringSubmatch(value); parts != nil {
			names.Pack = parts[1]
			names.Name = parts[2]
		}
		var link struct{ Text, DrillDownType string }
		if json.Unmarshal([]byte(value), &link, lenientJSON) != nil {
			continue
		}
		switch strings.ToLower(link.DrillDownType) {
		case "rule", "monitor":
			names.DisplayName = cmp.Or(names.DisplayName, link.Text)
		case "class":
			names.Target = cmp.Or(names.Target, link.Text)
		}
	}
	return names.toWorkflow()
}

// ParseSDKWorkflow parses a response of PathSDKRule or PathSDKMonitor.
func ParseSDKWorkflow(body []byte) (alert.Workflow, error) {
	var table struct{ Rows [1]workflowNames }
	if json.Unmarshal(body, &table, lenientJSON) != nil {
		return alert.Workflow{}, ErrUnreadable
	}
	return table.Rows[0].toWorkflow()
}

// workflowNames holds the names of a rule or monitor, of its management pack, and of the class of
// objects that it targets.
type workflowNames struct{ DisplayName, Name, Pack, Target string }

func (n workflowNames) toWorkflow() (alert.Workflow, error) {
	if n.Name == "" || n.Pack == "" {
		return alert.Workflow{}, ErrUnreadable
	}
	const maxNameBytes = 1 << 10 // the names are cached, so this limits the cache's memory
	truncate := func(name string) string { return strings.Clone(human.Truncate(name, maxNameBytes)) }
	return alert.Workflow{
		Rule:           truncate(cmp.Or(n.DisplayName, n.Name)),
		RuleName:       truncate(n.Name),
		ManagementPack: truncate(n.Pack),
		TargetClass:    truncate(n.Target),
	}, nil
}

// RuleCriteria selects, among the given alerts, those that one of the given rules or monitors has
// raised.
func RuleCriteria(alerts []alert.ID, rules []alert.ID) string {
	each := lists.Map(rules, func(id alert.ID) string { return "MonitoringRuleId = '" + id.String() + "'" })
	return "(" + IDCriteria(alerts, "("+strings.Join(each, " OR ")+")") + ")"
}

// ParseIDs returns the ids of the alerts in a response of PathAlerts.
func ParseIDs(body []byte) (map[alert.ID]bool, error) {
	var table struct{ Rows []struct{ ID string } }
	if json.Unmarshal(unwrapArray(body), &table, lenientJSON) != nil || table.Rows == nil {
		return nil, ErrUnreadable
	}
	ids := map[alert.ID]bool{}
	for _, row := range table.Rows {
		if id, err := alert.ParseID(row.ID); err == nil {
			ids[id] = true
		}
	}
	return ids, nil
}
