package compat

import (
	"strings"
	"testing"
)

func TestTheSixthReleaseLacksTheTitleAndTheLink(t *testing.T) {
	const (
		hook  = `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://h/e", `
		title = " uses the unknown field event.title, so remove that"
		link  = " uses the unknown field event.link, so remove that"
	)
	release, _ := Find(release06)
	for keys, want := range map[string]string{
		`"Mapping": {"description": "event.title"},`:                            "Mapping.description" + title,
		`"Mapping": {"description": "event['link']"},`:                          "Mapping.description" + link,
		`"Mapping": {"description": "let e = event; e.title"},`:                 "Mapping.description" + title,
		`"EventMapping": {"description": "event.title"},`:                       "EventMapping.description" + title,
		hook + `"Mapping": {"url": "event.link"}}],`:                            "Destinations[0].Mapping.url" + link,
		hook + `"EventMapping": {"text": "event.title"}}],`:                     "Destinations[0].EventMapping.text" + title,
		`"Mapping": {"description": "let title = event.type; title"},`:          "",
		`"Mapping": {"description": "event.type + fromJSON(owner).title"},`:     "",
		`"Mapping": {"description": "toJSON({title: name, original: event})"},`: "",
	} {
		if got := strings.Join(release.RejectedInSettings(with(keys)), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestEveryReleaseHasTheOriginalFieldsOfEvent(t *testing.T) {
	text := with(`"Mapping": {"description": "toJSON([` + strings.Join(originalEventFields, ", ") + `])"},`)
	for _, release := range Releases() {
		if refused := release.RejectedInSettings(text); len(refused) > 0 {
			t.Errorf("%s refuses %q", release.Name, refused)
		}
	}
}
