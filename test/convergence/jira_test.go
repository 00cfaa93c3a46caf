package convergence

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"net/url"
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

	e := event{key: request.Alias, modified: parseMicros(request.Details["modified"]), text: request.Description}
	if path, closes := strings.CutSuffix(target.Path, "/close"); closes {
		e.key = strings.TrimPrefix(path, publishertest.JiraPath+"/")
		e.closes = true
	}
	return []event{e}, nil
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
