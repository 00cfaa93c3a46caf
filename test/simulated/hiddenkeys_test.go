package simulated

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestATopicAndAKeyInAPathAreNeverShown(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{lams: noLAM, settings: quick}, func(w *world) {
		const key = "Zq7canary"
		phone := publishertest.NewNtfy(publishertest.NtfySetup{})
		w.serveAt("127.0.4.1:80", phone)
		var echoed strings.Builder
		requests := make(chan string, 1000)
		w.t.Cleanup(w.serve("127.0.4.2:80", http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			request := r.RequestURI + " " + string(body)
			requests <- request
			http.Error(rw, request, http.StatusBadRequest)
		})))
		w.writeFile(settings.ClusterFileName, w.clusterText(), quick, quick+`"Destinations": [
			{"Name": "phone", "Type": "ntfy", "Url": "http://127.0.4.1", "Topic": "`+key+`1"},
			{"Name": "echo", "Type": "ntfy", "Url": "http://127.0.4.2", "Topic": "`+key+`2"},
			{"Name": "hook", "Type": "webhook", "Url": "http://127.0.4.2/in/`+key+`3"}],`)
		w.keygen("primary")
		w.startNodes()
		w.runs("destination add ntfy --yes --force --address http://127.0.4.1 --set Topic="+key+"4", 0, "!"+key)
		w.runs("destination add webhook --yes --force --address http://127.0.4.2/in/"+key+"5", 0, "!"+key)
		if file := w.readFile(settings.ClusterFileName); strings.Contains(file, key+"4") || strings.Contains(file, key+"5") {
			w.t.Errorf("destination add has not sealed them: %s", file)
		}

		w.runs("config show --out "+w.file("export.json"), 0)
		w.runs("check "+w.file("export.json"), 0)
		w.runs("config apply --yes "+w.writeFile("new.json", w.readFile("export.json"), `"test"`, `"test2"`), 0, "Version 4")
		w.runs("config rollback --yes", 0, "Version 5")
		w.runs("config diff --exit-code "+w.file(settings.ClusterFileName), 0, "!"+key)
		w.runs("config diff --exit-code "+w.writeFile("drift.json", w.readFile(settings.ClusterFileName), key+"1", key+"9"), 3, "!"+key)
		w.pass(10 * time.Second)
		id := w.group.Raise(diskFull)
		w.pass(2 * time.Minute)
		w.runsWith(key+"1", "secret set Destinations[phone].Topic --yes", 0, "!"+key)
		w.pass(2 * time.Minute)

		pages := map[string]int{}
		for _, n := range phone.Notifications() {
			if strings.Contains(n.Title, diskFull.Name) {
				pages[n.Topic]++
			}
		}
		if len(pages) != 2 || pages[key+"1"] != 1 || pages[key+"4"] != 1 {
			w.t.Errorf("got the pages %v, want one at each topic", pages)
		}
		for len(requests) > 0 {
			echoed.WriteString(<-requests)
		}
		for _, want := range []string{`"topic":"` + key + `2"`, "/in/" + key + "3 ", "/in/" + key + "5 "} {
			if !strings.Contains(echoed.String(), want) {
				w.t.Errorf("no request has %s", want)
			}
		}

		shown := map[string]string{"the export": w.readFile("export.json"), "the log": w.log.String()}
		for _, path := range []string{"/", "/settings", "/api/v1/config?version=1", "/api/v1/status", "/api/v1/trace?q=" + id} {
			shown[path] = w.get("primary", path)
		}
		for place, text := range shown {
			if strings.Contains(text, key) {
				w.t.Errorf("%s shows a secret: %s", place, text)
			}
		}
	})
}
