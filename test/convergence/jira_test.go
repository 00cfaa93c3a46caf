package convergence

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"scomconnector/publisher/publishertest"
)

// jira is Jira Service Management. Only the address tells a close from a create, and the close of an
// unknown alias gets 202.
var jira = &dialect{
	name:           "jira",
	item:           "alert",
	status:         http.StatusAccepted,
	receipt:        `{"result":"Request will be processed"}`,
	unknownClose:   ignoreClose,
	audience:       onCall,
	endsAtResolved: true,
	decodeAt:       decodeJiraRequest,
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
	micros, err := strconv.ParseInt(request.Details["modified"], 10, 64)
	if err != nil {
		return nil, err
	}

	e := event{key: request.Alias, modified: time.UnixMicro(micros), text: request.Description}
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

// drawsJira reports whether the webhook at this index is Jira. It draws from a stream of its own.
func (s *site) drawsJira(index int) bool {
	return rand.New(rand.NewPCG(s.seed, 100+uint64(index))).IntN(2) == 0
}

// drawJiraRecipe gives half of the Jira destinations the keys of the manual's recipe. It draws from a
// stream of its own.
func (s *site) drawJiraRecipe(all []destination) {
	own := rand.New(rand.NewPCG(s.seed, 99))
	for i := range all {
		if all[i].dialect != jira {
			continue
		}
		all[i].startNow = true // the default with Pages
		if own.IntN(2) == 0 {
			all[i].changes = "open-close"
			all[i].perMinute = 100
		}
	}
}
