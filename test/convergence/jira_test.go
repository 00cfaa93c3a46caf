package convergence

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"scomconnector/publisher/publishertest"
)

const jiraReceipt = `{"result":"Request will be processed","requestId":"1"}`

// jira is Jira Service Management. Only the address tells a close from a create, and the close of an
// unknown alias gets 202.
var jira = &dialect{
	name:           "jira",
	item:           "alert",
	status:         http.StatusAccepted,
	receipt:        jiraReceipt,
	unknownClose:   ignoreClose,
	audience:       onCall,
	endsAtResolved: true,
	decodeAt:       decodeJiraRequest,
	addAddress:     addServerURL,
	noUpdates:      true,
	vendor:         &sending{changes: "open-close", startNow: true, perMinute: 100},
	entry:          map[string]string{"Type": "jira", "ApiKey": "plain:" + publishertest.JiraKey},
	mapping:        map[string]string{"custom_info.modified": "string(lastModified.UnixMicro())"},
	keyField:       "signature",
	textField:      "description",
}

// jiraWebhook is the same receiver as a webhook with Pages and CloseUrl, which sites have copied from
// an earlier manual.
var jiraWebhook = &dialect{
	name:           "jirahook",
	item:           "alert",
	status:         http.StatusAccepted,
	receipt:        jiraReceipt,
	unknownClose:   ignoreClose,
	audience:       onCall,
	endsAtResolved: true,
	decodeAt:       decodeJiraRequest,
	addAddress:     addJiraKeys,
	entry:          map[string]string{"Type": "webhook", "Body": "object"},
	mapping:        map[string]string{"message": "'SCOM alert'", "details.modified": "string(lastModified.UnixMicro())"},
	keyField:       "alias",
	textField:      "description",
}

func decodeJiraRequest(target *url.URL, body []byte) ([]event, error) {
	if err := publishertest.NewJira().Take(target, body); err != nil {
		return nil, err
	}
	var request publishertest.JiraFields
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, err
	}

	e := event{alias: request.Alias, modified: parseMicros(request.Details["modified"]), text: request.Description}
	if path, isAction := strings.CutPrefix(target.Path, publishertest.JiraPath+"/"); isAction {
		path, e.closes = strings.CutSuffix(path, "/close")
		e.alias, e.needsOpen = strings.CutSuffix(path, "/acknowledge")
	}
	e.key = jiraAliasSuffix.ReplaceAllString(e.alias, "")
	return []event{e}, nil
}

// jiraAliasSuffix matches the receiver's checksum and the severity, which follow the signature.
var jiraAliasSuffix = regexp.MustCompile(`::[0-9a-f]{8}::(info|warning|critical)$`)

// portKey is a key at one port of a receiver.
type portKey struct {
	port int
	key  string
}

// applyToAlias tracks the aliases that are open for the event's key, and reports whether the event is
// news for that key: an alert counts as closed only once all its aliases are. r.mu is held.
func (r *receiver) applyToAlias(e event) bool {
	at := portKey{port: r.ports.active, key: e.key}
	if !r.open[e.key] {
		r.aliases[at] = map[string]bool{}
	}
	open := r.aliases[at]
	switch {
	case e.needsOpen:
		return open[e.alias]
	case !e.closes:
		open[e.alias] = true
		return true
	case len(open) > 0:
		delete(open, e.alias)
		return len(open) == 0
	}
	// Of the closes for an alert that is not open, the one for the bare signature stands for all.
	earlier := r.stored[e.key]
	followsItsClose := len(earlier) > 0 && earlier[len(earlier)-1].closes && earlier[len(earlier)-1].modified.Equal(e.modified)
	return e.alias == e.key && (r.dialect == jiraWebhook || !followsItsClose)
}

// addJiraKeys gives an entry the addresses of the receiver on this host and port.
func addJiraKeys(entry object, host string) {
	address := "http://" + host + publishertest.JiraPath
	entry["Url"] = address
	entry["CloseUrl"] = address + "/{alias}/close?identifierType=alias"
	entry["Pages"] = true
}

// drawJiraRecipe gives half of the Jira webhooks the keys of the earlier manual's recipe. It draws
// from a stream of its own.
func (s *site) drawJiraRecipe(all []destination) {
	own := rand.New(rand.NewPCG(s.seed, 99))
	for i := range all {
		if all[i].dialect != jiraWebhook {
			continue
		}
		all[i].startNow = true // the default with Pages
		if own.IntN(2) == 0 {
			all[i].changes = "open-close"
			all[i].perMinute = 100
		}
	}
}
