package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

const stateScheduled = 250

// pagerWindow mutes the pager from the second to the tenth minute of a simulation.
func pagerWindow(atEnd string) string {
	return `"MuteWindows": [{"Days": "Mon-Sun", "Hours": "00:02-00:10", "TimeZone": "UTC", "Destination": "pagerduty", "AtEnd": "` + atEnd + `"}],`
}

// withOnly runs f in a site whose only destination is the recipe, with these RemindMinutes.
func withOnly(t *testing.T, recipeName string, remindMinutes int, settings string, f func(v *vendorSite)) {
	withRecipe(t, reminding(t, recipeName, remindMinutes), site{lams: noLAM, settings: settings}, f)
}

// withHeedingPager is withOnly for a pager that an acknowledgement in SCOM silences.
func withHeedingPager(t *testing.T, remindMinutes int, f func(v *vendorSite)) {
	withRecipe(t, heedingAcknowledged(reminding(t, "pagerduty", remindMinutes)), site{lams: noLAM}, f)
}

// repeatAfter lets the rule fail again after a pause, and waits for the next polls.
func (v *vendorSite) repeatAfter(pause time.Duration, id string) {
	v.pass(pause)
	v.group.Repeat(id)
	v.pass(20 * time.Second)
}

func (v *vendorSite) setStateAndPoll(id string, state int) {
	v.group.SetState(id, state, onCall)
	v.pass(20 * time.Second)
}

// expectTrace checks the word of the alert's only line, and that its text has each of the phrases.
func (v *vendorSite) expectTrace(id, word string, phrases ...string) (text string) {
	v.t.Helper()
	line := v.trace("primary", id).Alerts[0]
	text = timeless(line.Answer+" "+line.Why+" Do: "+line.Do, id)
	if line.Word != word {
		v.t.Errorf("got the word %q, want %q: %s", line.Word, word, text)
	}
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			v.t.Errorf("%q is missing in: %s", phrase, text)
		}
	}
	return text
}

// expectUnsentRepeat checks that the trace gives the cause instead of blaming Changes.
func (v *vendorSite) expectUnsentRepeat(id, word, cause string, phrases ...string) {
	v.t.Helper()
	text := v.expectTrace(id, word, append(phrases, "Its repeat of TT was not sent: "+cause)...)
	if strings.Contains(text, "`Changes`") {
		v.t.Errorf("the trace blames Changes: %s", text)
	}
}

func TestTraceOfARepeatWithoutRemindMinutes(t *testing.T) {
	for name, cause := range map[string]string{
		"pagerduty":  "the pause before it was too short",
		"servicenow": "the destination had no reminders",
	} {
		t.Run(name, func(t *testing.T) {
			withOnly(t, name, 0, "", func(v *vendorSite) {
				id := v.group.Raise(diskFull)
				v.repeatAfter(time.Minute, id)
				v.expectUnsentRepeat(id, v1.WordDelivered, cause, "set the destination's `RemindMinutes`")

				v.group.Update(id, onCall, func(a *scomtest.Alert) { a.Owner = onCall })
				v.pass(20 * time.Second)
				v.expectTrace(id, v1.WordDelivered, cause, "is not one that this destination's `Changes` selects")
			})
		})
	}
}

func TestTraceDoesNotTakeAnEditForARepeat(t *testing.T) {
	withOnly(t, "pagerduty", 0, "", func(v *vendorSite) {
		repeated := diskFull
		repeated.RepeatCount = 3
		id := v.incident(repeated)
		v.group.Update(id, onCall, func(a *scomtest.Alert) { a.Owner = onCall })
		v.pass(20 * time.Second)
		if text := v.expectTrace(id, v1.WordDelivered, "`Changes`"); strings.Contains(text, "repeat") {
			v.t.Errorf("got %s, want no word of a repeat", text)
		}
	})
}

func TestTraceOfARepeatThatAPagerDoesNotNeed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withHeedingPager(t, 10, func(v *vendorSite) {
		id := v.incident(diskFull)
		v.repeatAfter(time.Minute, id)
		v.expectTrace(id, v1.WordReminded)

		v.repeatAfter(time.Minute, id)
		v.expectUnsentRepeat(id, v1.WordReminded, "the rule kept failing, and its next reminder was not due", "The last reminder was accepted")
		v.traceHas(id, "skipped as repeat 2: the rule kept failing")

		v.setStateAndPoll(id, int(alert.StateAcknowledged))
		v.repeatAfter(12*time.Minute, id)
		v.expectUnsentRepeat(id, v1.WordDelivered, "the alert's state was Acknowledged, and the pause", "after a pause of 1 h 6 min", "set the alert to New")

		v.setStateAndPoll(id, stateScheduled)
		v.repeatAfter(time.Minute, id)
		v.expectUnsentRepeat(id, v1.WordDelivered, "the state Scheduled stops reminders")
	})
}

func TestTraceOfARepeatThatAChatDoesNotNeed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withOnly(t, "slack", 5, "", func(v *vendorSite) {
		id := v.group.Raise(diskFull)
		v.repeatAfter(6*time.Minute, id)
		v.expectUnsentRepeat(id, v1.WordDelivered, "the pause before it was too short", "after a pause of 1 h 6 min")

		v.skipQuietInterval()
		v.repeatAfter(0, id)
		v.expectTrace(id, v1.WordReminded)
	})
}

func TestTraceOfARepeatThatThePagerNoLongerSelects(t *testing.T) {
	edits := map[string]func(a *scomtest.Alert){
		"SCOM had the object in maintenance mode":                func(a *scomtest.Alert) { a.InMaintenance = true },
		"the alert no longer matched the destination's `Filter`": func(a *scomtest.Alert) { a.Severity = scomtest.Warning },
	}
	for cause, edit := range edits {
		t.Run(cause, func(t *testing.T) {
			withOnly(t, "pagerduty", 10, "", func(v *vendorSite) {
				id := v.incident(diskFull)
				v.group.Update(id, onCall, edit)
				v.repeatAfter(time.Minute, id)
				v.expectUnsentRepeat(id, v1.WordDelivered, cause)
			})
		})
	}
}

func TestTraceOfARepeatThatAnOperatorsMutePostpones_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withOnly(t, "pagerduty", 10, "", func(v *vendorSite) {
		id := v.incident(diskFull)
		mute := v.muteForMinutes(5, v1.MuteSelection{Host: "sql01"})
		v.repeatAfter(time.Minute, id)
		v.expectUnsentRepeat(id, v1.WordDelivered, "mute `"+mute.ID+"` postponed it", "is sent when the mute ends", "mute remove "+mute.ID)

		steps := v.trace("primary", id).Alerts[0].Steps
		skips := slices.DeleteFunc(steps, func(s v1.TracedStep) bool { return !strings.HasPrefix(s.Text, "skipped") })
		if len(skips) != 1 {
			v.t.Errorf("got %+v, want the repeat recorded once", skips)
		}

		v.pass(5 * time.Minute)
		v.expectTrace(id, v1.WordReminded)
	})
}

func TestTraceOfARepeatThatAWindowPostpones_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withOnly(t, "pagerduty", 60, pagerWindow("all"), func(v *vendorSite) {
		id := v.incident(diskFull)
		v.repeatAfter(3*time.Minute, id)
		v.expectUnsentRepeat(id, v1.WordDelivered, "the weekly mute `window-1` postponed it", "The repeat is sent when the mute ends", "edit `MuteWindows`")

		v.pass(8 * time.Minute)
		if text := v.expectTrace(id, v1.WordReminded); strings.Contains(text, "not sent") {
			v.t.Errorf("after the window: got %s", text)
		}
	})
}

// The change of the state commits the repeated version, so only the alert's entry shows the repeat.
func TestAPostponedRepeatSurvivesAChangeOfStateAndACrash(t *testing.T) {
	withOnly(t, "pagerduty", 60, pagerWindow("all"), func(v *vendorSite) {
		const stateOfATeam = 10
		id := v.incident(diskFull)
		v.repeatAfter(3*time.Minute, id)
		v.setStateAndPoll(id, stateOfATeam)
		v.crashAndStart("primary")
		if v.pass(2 * time.Minute); len(v.triggers()[id]) != 1 {
			v.t.Errorf("during the window: got triggers at %v, want only the first", v.triggers()[id])
		}
		if v.pass(10 * time.Minute); len(v.triggers()[id]) != 2 {
			v.t.Errorf("after the window: got triggers at %v, want the first and the repeat", v.triggers()[id])
		}
	})
}

func TestTraceOfFailuresThatAWindowDrops_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withOnly(t, "pagerduty", 60, pagerWindow("monitors"), func(v *vendorSite) {
		paged := v.incident(diskFull)
		v.pass(3 * time.Minute)
		rule := v.group.Raise(diskFull)
		monitor := v.group.Raise(unhealthyMonitor())
		v.repeatAfter(0, paged)
		v.expectUnsentRepeat(paged, v1.WordDelivered, "the weekly mute `window-1` dropped it", "Only a failure after that is sent")
		v.expectTrace(monitor, "Muted", "is sent if it is still open then")
		text := v.expectTrace(rule, "Muted", "the weekly mute `window-1`", "only the alerts of monitors", "when the rule fails again")
		if strings.Contains(text, "is sent if") {
			v.t.Errorf("got %s, want no promise to send it", text)
		}

		v.pass(8 * time.Minute)
		v.expectTrace(paged, v1.WordDelivered, "The mute ended at TT. The rule's next failure")
		v.expectTrace(rule, "Dropped by mute", "It was held back by the weekly mute `window-1`", "when the rule fails again")
		v.serves("primary", "/alerts/"+rule, "Dropped by mute")

		v.repeatAfter(0, rule)
		v.expectTrace(rule, v1.WordDelivered, "Before that, it was held back by the weekly mute `window-1`")
	})
}

func TestTraceNamesTheMuteThatDropsAFailureAmongSeveral(t *testing.T) {
	withOnly(t, "pagerduty", 60, pagerWindow("monitors"), func(v *vendorSite) {
		v.muteForMinutes(30, v1.MuteSelection{Host: "sql01"})
		beforeWindow := v.group.Raise(diskFull)
		v.pass(3 * time.Minute)
		inWindow := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.expectTrace(beforeWindow, "Muted", "is sent if it is still open then")
		v.expectTrace(inWindow, "Muted", "held back by the weekly mute `window-1`", "only the alerts of monitors")
	})
}

func TestTraceOfAnAlertThatWasAcknowledgedBeforeItPaged_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withHeedingPager(t, 10, func(v *vendorSite) {
		rule := v.group.Raise(diskFull)
		monitor := v.group.Raise(unhealthyMonitor())
		v.group.SetState(rule, int(alert.StateAcknowledged), onCall)
		v.group.SetState(monitor, int(alert.StateAcknowledged), onCall)
		v.repeatAfter(time.Minute, rule)
		v.expectTrace(rule, "Acknowledged", "or its rule fails again after a pause of 1 h 6 min")
		v.expectTrace(monitor, "Acknowledged", "pages only when it becomes more severe or returns to New")

		v.setStateAndPoll(rule, stateScheduled)
		v.repeatAfter(time.Minute, rule)
		v.expectTrace(rule, "Scheduled", "While its state is Scheduled, the rule's failures do not page")
	})
}

func TestTraceOfAMonitorWithoutReminders_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Run("no RemindMinutes", func(t *testing.T) {
		withOnly(t, "pagerduty", 0, "", func(v *vendorSite) {
			id := v.incident(unhealthyMonitor())
			v.pass(20 * time.Second)
			v.expectTrace(id, v1.WordDelivered, "It gets no reminders, because the destination's `RemindMinutes` is 0")
		})
	})
	t.Run("stopped", func(t *testing.T) {
		withHeedingPager(t, 2, func(v *vendorSite) {
			lasting := v.incident(unhealthyMonitor())
			acknowledged := v.incident(unhealthyMonitor())
			v.setStateAndPoll(acknowledged, int(alert.StateAcknowledged))
			v.pass(5 * time.Minute)
			v.expectTrace(acknowledged, v1.WordDelivered, "It gets no reminders while it is Acknowledged")
			if text := v.expectTrace(lasting, v1.WordReminded); strings.Contains(text, "No recent") {
				v.t.Errorf("got %s, want no missing reminder", text)
			}

			v.muteForMinutes(30, v1.MuteSelection{Host: "sql01"})
			v.pass(5 * time.Minute)
			v.expectTrace(lasting, v1.WordReminded, "No recent reminder is recorded. A mute")
		})
	})
}

func TestTraceSaysThatResolvedHasEndedAnAlertAndAFailureHasOpenedIt(t *testing.T) {
	for _, filter := range []string{"severity == 'Error'", "resolutionState == 10"} {
		t.Run(filter, func(t *testing.T) {
			r := printedRecipe(t, "pagerduty")
			r["Filter"] = filter
			withRecipe(t, r, site{}, func(v *vendorSite) {
				id := v.group.Raise(diskFull)
				v.setStateAndPoll(id, 10)
				v.setStateAndPoll(id, int(alert.StateResolved))
				v.sees("Resolved", "resolved")
				v.traceHas(id, "because it was Resolved")

				v.repeatAfter(time.Minute, id)
				v.sees("the next failure", "resolved triggered")
				v.traceHas(id, "so it was opened again")
			})
		})
	}
}
