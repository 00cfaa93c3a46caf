package api

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestFailingDestinationsComeFirstEachWithItsOwnDetails(t *testing.T) {
	s := healthy()
	s.LAMs = append(s.LAMs, v1.LAM{Name: "hook.contoso.com", Destination: "on-call", Type: "webhook", InUse: true, State: "failing", LastError: "HTTP 503"})
	s.Pipelines = append(s.Pipelines, v1.Pipeline{
		Name: "alerts/on-call", Phase: "waiting for the destination", LastError: "on-call: HTTP 503", Flow: v1.Flow{Waiting: 13},
	})
	s.Destinations = append(s.Destinations, v1.Destination{Name: "on-call", State: "Down", Condition: v1.ConditionFailing})
	s.NextTries = []v1.NextTry{{What: v1.TryLAM, Name: "hook.contoso.com", Pipeline: "alerts/on-call"}}
	_, rest, _ := strings.Cut(showAt(t, s, "/destinations"), `id="d-on-call"`)
	failing, working, found := strings.Cut(rest, `id="d-default"`)
	if !found {
		t.Fatal("the failing destination does not come first")
	}
	for _, want := range []string{"Down", "13 waiting", "HTTP 503", "/act/try?what=lam"} {
		if !strings.Contains(failing, want) || strings.Contains(working, want) {
			t.Errorf("%q is not in the section of the failing destination alone", want)
		}
	}
	if got := strings.Count(failing, "HTTP 503"); got != 1 {
		t.Errorf("the error is shown %d times, want once", got)
	}
}

func TestLinksBetweenPagesFindTheirAnchors(t *testing.T) {
	s := broken()
	s.Verdict.Cause = "lam-server"
	paths := append(slices.Clone(statusPages), "/help")
	pages := map[string]string{}
	for _, path := range paths {
		pages[path] = showAt(t, s, path)
	}
	for path, page := range pages {
		for _, link := range regexp.MustCompile(`href="(/[a-z]*)?#([^"]*)"`).FindAllStringSubmatch(page, -1) {
			target, known := pages[link[1]]
			if link[1] == "" {
				target, known = page, true
			}
			if known && !strings.Contains(target, ` id="`+link[2]+`"`) {
				t.Errorf("%s: %s leads nowhere", path, link[0])
			}
		}
	}
}

func TestWithoutADestinationThePagesSayHowToAddOne(t *testing.T) {
	s := healthy()
	s.LAMs, s.Pipelines, s.Destinations = nil, nil, nil
	for _, path := range []string{"/", "/destinations"} {
		if page := showAt(t, s, path); !strings.Contains(page, "scomconnector destination add") || strings.Contains(page, "MOOG") {
			t.Errorf("%s: got %s", path, text(page))
		}
	}
}
