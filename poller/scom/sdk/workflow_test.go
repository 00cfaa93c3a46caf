package sdk_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

// clientOf is a client of another server than the world's gateway.
func (w *world) clientOf(h http.Handler) *scom.Client {
	server := httptest.NewServer(h)
	w.t.Cleanup(server.Close)
	return w.newClient(password, func(c *scom.Config) { c.Consoles[0].URL = server.URL + "/OperationsManager" })
}

func lookUpAll(t *testing.T, c *scom.Client) (refs []alert.WorkflowRef, err error) {
	t.Helper()
	if _, err := c.Poll(t.Context(), alert.Query{}, func(r alert.Row) error {
		refs = append(refs, r.Alert.WorkflowRef())
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return refs, c.LookUpWorkflows(t.Context(), refs, true)
}

func TestRulesAreThoseOfAWebConsole(t *testing.T) {
	w := newWorld(t, options{})
	_, _ = w.group.RaiseStorm(t.Context(), 300, 0)
	for _, r := range []scomtest.Rule{
		{Name: "Bare", Pack: "Contoso", Unsealed: true},
		{Name: "Full", DisplayName: `Größe "<b>"`, Pack: "Contoso", Target: "ディスク", Monitor: true, Articles: []scomtest.Article{
			{Language: "DEU", HTML: "Deutsch"}, {Company: true, HTML: "<p>Call us"},
			{Sections: []scomtest.Section{{Title: "Q & A", Text: `C:\ <5%`, Items: []string{"one", "two"}}, {Title: "Empty"}}},
		}},
	} {
		w.group.SetRule(r)
		w.group.Raise(r.Alert(scomtest.Alert{}))
	}
	orphan := w.group.Raise(scomtest.Rule{Name: "Deleted"}.Alert(scomtest.Alert{}))
	console := w.clientOf(w.group.Console(scomtest.ConsoleOptions{}))
	if _, err := lookUpAll(t, console); err != nil {
		t.Fatal(err)
	}
	refs, err := lookUpAll(t, w.client)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range refs {
		if got, want := *w.client.Workflow(a.ID, true), *console.Workflow(a.ID, true); got != want || (got.Rule == "") != (a.ID.String() == orphan) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
	if n := w.service.RequestCount("alerts"); n > 100 {
		t.Errorf("got %d queries, want at most 100", n)
	}
}

func TestAFailingRuleIsAnErrorAndCostsNoLogOn(t *testing.T) {
	w := newWorld(t, options{})
	_, _ = w.group.RaiseStorm(t.Context(), 1, 0)
	w.service.SetFaults(sdktest.Faults{Request: "knowledge", Exceptions: []string{"UnknownDatabaseException", "The server was not found."}})
	if _, err := lookUpAll(t, w.client); err == nil {
		t.Error("got no error")
	}
	w.service.SetFaults(sdktest.Faults{})
	if _, err := lookUpAll(t, w.client); err != nil || w.service.RequestCount("connect") > 2 {
		t.Errorf("got %v after %d log-ons, want one for each process", err, w.service.RequestCount("connect"))
	}
}
