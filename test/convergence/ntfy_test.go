package convergence

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"scomconnector/publisher/publishertest"
)

// ntfy is a pager that keeps no state. An alert is open if the title of its last notification does
// not say Closed. Its rate limit is above the type's default, at which a storm would outlast the
// checks.
var ntfy = &dialect{
	name:           "ntfy",
	item:           "page",
	status:         http.StatusOK,
	receipt:        `{"id":"1","event":"message"}`,
	audience:       onCall,
	endsAtResolved: true,
	showsEnds:      true,
	noUpdates:      true,
	decodeAt:       decodeNotification,
	addAddress:     addServerURL,
	vendor:         &sending{changes: "open-close", startNow: true, perMinute: 60},
	entry:          map[string]string{"Type": "ntfy", "Topic": "scom"},
	mapping:        map[string]string{"tags": "[string(lastModified.UnixMicro())]"},
	textField:      "description",
}

func decodeNotification(target *url.URL, body []byte) ([]event, error) {
	shown, err := publishertest.ReadNotification(target.Path, body)
	if err != nil {
		return nil, err
	}
	var hidden struct{ Key string }
	if err := json.Unmarshal(body, &hidden); err != nil {
		return nil, err
	}
	return []event{{
		key:      hidden.Key,
		closes:   strings.HasPrefix(shown.Title, "Closed: "),
		modified: parseMicros(strings.Join(shown.Tags, "")),
		title:    shown.Title,
		text:     shown.Message,
	}}, nil
}
