package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
)

func TestANoteSaysThatAReplacedSecretFileIsNotRead(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(v1.SettingsPreview{KeptSecrets: map[string]string{"AuthTokenCode": "sealed:x"}})
	}))
	defer node.Close()
	change := settingsChange{
		node:    &nodeClient{Client: client.New(node.URL, "")},
		current: v1.Settings{Text: `{"AuthTokenCode": "sealed:x"}`},
		text:    []byte(`{"AuthTokenCode": "file:key"}`),
	}
	err := change.keepReplacedSecrets(t.Context())
	notes := strings.Join(change.diff.Notes, "\n")
	if err != nil || !strings.Contains(notes, "file:key is no longer read") || !strings.Contains(notes, "config edit") {
		t.Errorf("got the notes %q and %v", notes, err)
	}
}
