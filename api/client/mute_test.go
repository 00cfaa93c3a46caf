package client

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

// nodeWithoutExtendedMutes decodes an order as strictly as 0.6.0 does.
func nodeWithoutExtendedMutes(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		json.NewEncoder(w).Encode(v1.Status{Node: "secondary", Version: "0.6.0"})
		return
	}
	decoder := json.NewDecoder(r.Body)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&struct{ Host string }{}); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(v1.Error{Error: err.Error()})
		return
	}
	w.Write([]byte("{}"))
}

func TestANodeWithoutExtendedMutesIsNamed(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(nodeWithoutExtendedMutes))
	defer server.Close()
	c := New(server.URL, "")

	host := v1.MuteSelection{Host: "sql07"}
	for order, refused := range map[v1.MuteOrder]bool{
		{MuteSelection: host, AtEnd: v1.AtEndAll}:          false,
		{MuteSelection: host, AtEnd: v1.AtEndMonitors}:     true,
		{MuteSelection: v1.MuteSelection{Object: "Sales"}}: true,
	} {
		_, muteErr := c.Mute(t.Context(), order)
		_, previewErr := c.PreviewMute(t.Context(), order)
		for _, err := range []error{muteErr, previewErr} {
			if !refused && err != nil {
				t.Errorf("%+v: got %v, want it accepted", order, err)
			}
			namesNode := err != nil && strings.Contains(err.Error(), "secondary runs 0.6.0")
			if refused && !namesNode {
				t.Errorf("%+v: got %v, want a refusal that names the node", order, err)
			}
		}
	}
}
