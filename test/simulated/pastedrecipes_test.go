package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// formerWebhooks are the types for which an earlier manual printed a webhook.
var formerWebhooks = []string{"jira", "ntfy", "google-chat", "mattermost"}

func TestThePastedWebhooksStillCarryAnAlertThroughItsLife(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	pastedChatLife := strings.ReplaceAll(chatLife, "New", "Open")
	lives := map[string]string{"jira": jiraLife, "ntfy": ntfyLife, "google-chat": pastedChatLife, "mattermost": pastedChatLife}
	for name, life := range lives {
		t.Run(name, func(t *testing.T) {
			withRecipe(t, pastedRecipe(t, name), site{}, func(v *vendorSite) { v.live(life) })
		})
	}
}

// shownEntry returns the recipe's entry as config show prints it.
func (v *vendorSite) shownEntry() string {
	const before, after = `{"Destinations": [`, "]}"
	shown := strings.TrimSpace(string(settings.Masked([]byte(before + v.entry + after))))
	return shown[len(before) : len(shown)-len(after)]
}

// replaceEntry replaces the recipe's entry in the settings, and checks that the preview shows no move.
func (v *vendorSite) replaceEntry(next recipe) {
	v.t.Helper()
	entry := next.atVendorHost(v.t)
	if got := v.moves("primary", v.shownEntry(), entry); got != "" {
		v.t.Errorf("the preview shows the move %q, want none", got)
	}
	v.change("primary", v.shownEntry(), entry)
	v.entry = entry
}

// entryEdits differ in which process first runs the new entry. A node applies a file that was edited
// while it was stopped just after its start.
var entryEdits = map[string]func(v *vendorSite, next recipe){
	"while it runs": (*vendorSite).replaceEntry,
	"after a restart": func(v *vendorSite, next recipe) {
		v.stop("primary")
		v.start("primary")
		v.await("it leads", time.Minute, func() bool { return v.leads("primary") })
		v.replaceEntry(next)
	},
	"before a crash": func(v *vendorSite, next recipe) {
		v.replaceEntry(next)
		v.crashAndStart("primary")
	},
}

// wantLastToEnd checks that the newest event has closed Jira's alert, or reads as the end of diskFull.
func (v *vendorSite) wantLastToEnd(id string) {
	v.t.Helper()
	if v.jira != nil {
		for _, a := range v.jira.OpenAlerts() {
			if strings.Contains(a.Alias, id) {
				v.t.Errorf("got %+v, want it closed", a)
			}
		}
		return
	}
	shown := v.webhookMessages()
	if last := shown[len(shown)-1]; !strings.Contains(last.Text, "Closed: Disk full on sql01.emea.contoso.com") {
		v.t.Errorf("got %+v, want the close with the alert's title", last)
	}
}

// The manual's entries have the same Name, Filter and secret files as the webhooks.
func TestAWebhookThatIsChangedToItsTypeContinuesWhereItWas_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for _, name := range formerWebhooks {
		for how, edit := range entryEdits {
			t.Run(name+" "+how, func(t *testing.T) {
				withRecipe(t, pastedRecipe(t, name), site{settings: `"MinPollCycleTime": 10,`}, func(v *vendorSite) {
					older := v.raiseOlder()
					first := v.group.Raise(diskFull)
					second := v.group.Raise(diskFull)
					v.wantEvents("two alerts", 2)

					// A destination that began anew would take this alert for an older one.
					v.sever("primary", vendorHost)
					v.group.Raise(diskFull)
					v.pass(5 * time.Minute)
					edit(v, printedRecipe(t, name))
					v.restore("primary", vendorHost)
					v.pass(3 * time.Minute)
					v.wantEvents("the change, with one alert waiting", 3)

					v.closeInSCOM(first)
					v.wantEvents("a close", 4)
					v.wantLastToEnd(first)

					v.crashAndStart("primary")
					v.group.Update(older, onCall, func(a *scomtest.Alert) { a.Owner = onCall })
					v.pass(3 * time.Minute)
					v.wantEvents("a restart, and an edit of the older alert", 4)
					v.closeInSCOM(second)
					v.wantEvents("a close after the restart", 5)
					v.wantLastToEnd(second)
					v.expectLevel("at the end", v1.OK)
				})
			})
		}
	}
}

func TestUndoingTheChangeToATypeSendsNothingAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, []recipe{pastedRecipe(t, "jira"), pastedRecipe(t, "ntfy")}, func(v *vendorSite) {
		pasted := parseRecipes(v.t, "["+v.entry+"]")[0]
		v.group.Raise(diskFull)
		v.wantEvents("the raise", 1)
		v.replaceEntry(printedRecipe(v.t, pasted.text("Name")))
		v.wantEvents("the change", 1)
		v.replaceEntry(pasted)
		v.wantEvents("the undo", 1)
	})
}

// Such a close is made from the stored data alone, which the webhook has written.
func TestATypeClosesAVanishedAlertThatItsWebhookHasSent_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for _, name := range formerWebhooks {
		t.Run(name, func(t *testing.T) {
			withRecipe(t, pastedRecipe(t, name), site{settings: `"ReconcileMinutes": 5, "MinPollCycleTime": 15,`}, func(v *vendorSite) {
				id := v.group.Raise(diskFull)
				v.wantEvents("the raise", 1)
				v.group.Delete(id)
				entryEdits["before a crash"](v, printedRecipe(t, name))
				v.pass(25 * time.Minute)
				v.wantEvents("the grooming", 2)
				v.wantLastToEnd(id)
			})
		})
	}
}

func TestAnotherTopicOrJiraKeyGetsTheOpenAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	edits := map[string][]string{"jira": {"file:jira-key", "file:other"}, "ntfy": {`"Topic":"plain:(hidden)"`, `"Topic":"other"`}}
	atEach(t, pagingTypes, site{}, func(v *vendorSite, name string) {
		v.group.Raise(diskFull)
		v.wantEvents("the raise", 1)
		v.pass(5 * time.Minute)

		rig.WriteSecret(v.t, v.folder("primary"), "other", otherJiraKey)
		if got := v.moves("primary", edits[name]...); got != name+":1" {
			v.t.Errorf("the preview shows the move %q, want one open alert", got)
		}
		if v.jira != nil {
			v.jira.Configure(publishertest.JiraSetup{OtherKeys: []string{otherJiraKey}})
		} else {
			v.ntfy.SetToken(ntfyToken, "other")
		}
		v.change("primary", edits[name]...)
		v.wantEvents("the change", 2)
		if got := v.pages(); got != 2 {
			v.t.Errorf("got %d pages, want one for each team", got)
		}
		if v.ntfy != nil && v.ntfy.Notifications()[1].Topic != "other" {
			v.t.Errorf("got %+v, want the second at the other topic", v.ntfy.Notifications())
		}
	})
}

func TestThePreviewOfAChangeToATypeWarnsOfNoLoss_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for _, name := range formerWebhooks {
		t.Run(name, func(t *testing.T) {
			withRecipe(t, pastedRecipe(t, name), site{}, func(v *vendorSite) {
				v.group.Raise(diskFull)
				v.wantEvents("the raise", 1)

				text := strings.Replace(v.settingsOf("primary").Text, v.shownEntry(), printedRecipe(t, name).atVendorHost(t), 1)
				preview, err := v.operator("primary").Simulate(v.t.Context(), []byte(text), v1.SimulateQuery{})
				if err != nil {
					v.t.Fatal(err)
				}
				changed, _ := lists.Find(preview.Destinations, func(d v1.SimulatedDestination) bool { return d.Name == name })
				if changed.Message == nil || changed.Effect == nil {
					v.t.Fatalf("got %+v, want the new message and the effect", changed)
				}
				isAboutSampleSize := func(w string) bool { return strings.Contains(w, "representative") }
				warnings := slices.DeleteFunc(changed.Warnings, isAboutSampleSize)
				if len(warnings) > 0 || len(changed.Message.GoneFields) > 0 {
					v.t.Errorf("got the warnings %q and the lost fields %q, want none", warnings, changed.Message.GoneFields)
				}
				// Only Jira can update an alert. Elsewhere, sending it again would add a message.
				if name != "jira" && changed.Effect.Outdated > 0 {
					v.t.Errorf("got %+v, want no advice to send the alert again", changed.Effect)
				}
			})
		})
	}
}
