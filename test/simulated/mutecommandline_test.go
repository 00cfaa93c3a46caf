package simulated

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestMutingAServerFromTheCommandLine(t *testing.T) {
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 3}, func(v *vendorSite) {
		says := func(answer, line string, code int, texts ...string) string {
			v.t.Helper()
			return v.runsWith(answer, line+" --url http://"+host("secondary")+":8085", code, texts...)
		}
		raise := func(host string) {
			v.group.Raise(scomtest.Alert{Name: "Disk is\x1b[2J full", Severity: scomtest.Error, Priority: 1, PrincipalName: host})
			v.pass(15 * time.Second)
		}
		raise("mute01.contoso.com")

		says("n\n", "mute --host mute01 --for 2d6h", 1,
			"(2 days 6 h)", "It matches 1 open alert.", "does not withdraw a page", "Nothing was changed.", "!\x1b")
		says("n\n", "mute --host mute01 --for 8h", 1, v1.RepeatsNote)
		says("", "mute --host mute01 --for 8h --json", 1, "add --yes")
		says("", "mute --host * --for 8h --yes", 1, "use --all")
		says("", "mute --host * --for 8h --yes --json", 1, "use --all")
		says("", "mute --host mute01:5723 --for 8h --yes --json", 1, "leave out the port")
		says("n\n", "mute --host mute02 --for 8h", 1, "warning: No alert matches")
		says("n\n", "mute --host mute01.contoso.com. --for 8h", 1, "on mute01.contoso.com. It lasts", "It matches 1 open alert.")
		says("", "mute list", 0, "Nothing is muted.")
		says("", "mute list --json", 0, `"mutes": []`)

		m := decoded[v1.Mute](v.world, says("", "mute --host mute02 --for 8h --comment disk-swap --yes --json", 0, `"host": "mute02"`))
		raise("mute02.contoso.com")
		says("", "mute list", 0, m.ID, "disk-swap", "do not close themselves")
		says("n\n", "mute extend --for 2h "+m.ID, 1, "Its present end is", "Nothing was changed.")
		says("", "mute extend --for 2h --yes "+m.ID, 0, "now lasts until", m.Until.Add(2*time.Hour).Local().Format("15:04"))
		says("", "mute extend --for 40d --yes "+m.ID, 1, "more than 30 days")
		says("n\n", "mute remove "+m.ID, 1, "1 open alert is then sent.", "More reminders follow", "do not close themselves", "Nothing was changed.")
		says("y\n", "mute remove "+strings.ToUpper(m.ID), 0, "has ended. It held back 1 open alert.")
		says("", "mute remove --yes "+m.ID, 1, "may have ended already")

		says("y\n", "mute --host mute03 --object C: --at-end monitors --for 8h", 0, "a pager gets the open alerts of monitors")
		list := decoded[v1.MuteList](v.world, says("", "mute list --json", 0, `"atEnd": "monitors"`))
		says("", "mute list", 0, `alerts of "C:" on mute03`, "AT END monitors:")
		says("y\n", "mute remove "+list.Mutes[0].ID, 0, "failed during the mute pages at its next failure", "More reminders follow")
	})
}

func TestAPatchNightTakesOneCommandToBeginAndOneToEndWithTheMuteToken(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{node: `"Auth": {"OperatorTokenFile": "operator-token", "MuteTokenFile": "mute-token"},`}, func(w *world) {
		w.writeFile("operator-token", "token-of-the-operators")
		asPatchTeam := " --yes --url http://127.0.0.1:8085 --token-file " + w.writeFile("mute-token", "token-of-the-patch-team")
		var computers []string
		table := "\ufeffOwner;Server\r\nann;wbe01\r\n"
		for i := range 119 {
			computers = append(computers, fmt.Sprintf("web%02d.contoso.com", i))
			table += fmt.Sprintf("ann;WEB%02d\r\n", i)
		}
		w.group.SetComputers(computers...)
		w.keygen("primary")
		w.startNodes()
		pager := w.addPagerDuty("127.0.4.1", "")

		out := w.runs("mute --for 4h --host @"+w.writeFile("servers.csv", table)+asPatchTeam, 0, "1 of the 120 hosts: wbe01.")
		held := w.group.Raise(scomtest.Alert{Name: "fails after its reboot", Severity: scomtest.Error, PrincipalName: "web01.contoso.com"})
		w.expectIncidents(pager, w.group.Raise(diskFull), "triggered")
		w.expectIncidents(pager, held)
		w.runs("mute --all --for 4h"+asPatchTeam, 1, "can only mute servers by name")
		w.runs(regexp.MustCompile(`mute remove \w+`).FindString(out)+asPatchTeam, 0)
		w.expectIncidents(pager, held, "triggered")
	})
}
