package simulated

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/testmain"
)

func TestMutesOfASplitPairWarnAndThenMerge(t *testing.T) {
	inWorld(t, site{nodes: 2}, func(w *world) {
		w.pass(time.Minute)
		shared := w.orderedMute("secondary", v1.MuteSelection{Host: "sql07", Object: "Sales"})
		if shared.Warning != "" {
			w.t.Errorf("before the split: got the warning %q", shared.Warning)
		}

		w.cut("primary", "secondary")
		w.await("both lead", 5*time.Minute, func() bool { return w.leads("primary") && w.leads("secondary") })
		for node, other := range map[string]string{"primary": "secondary", "secondary": "primary"} {
			order := hourOfQuiet(v1.MuteSelection{Host: "web01", Object: node})
			order.AtEnd = v1.AtEndMonitors
			m, err := w.operator(node).Mute(w.t.Context(), order)
			if err != nil || !strings.Contains(m.Warning, other+", which is unreachable") {
				w.t.Errorf("on %s: got %+v, %v; want a warning that names %s", node, m, err, other)
			}
		}
		ended, err := w.operator("primary").EndMute(w.t.Context(), shared.ID)
		if err != nil || !strings.Contains(ended.Warning, "keeps the mute") {
			w.t.Errorf("got %+v, %v; want a warning that the other node keeps the mute", ended, err)
		}

		w.heal("primary", "secondary")
		w.pass(2 * time.Minute)
		for _, node := range w.members {
			merged := w.listedMutes(node)
			if len(merged) != 2 || merged[0].Object == merged[1].Object {
				w.t.Fatalf("on %s: got %+v, want the new mute of each side", node, merged)
			}
			for _, m := range merged {
				if m.Host != "web01" || m.Object == "" || m.AtEnd != v1.AtEndMonitors {
					w.t.Errorf("on %s: got %+v, want a new mute with its object and its end", node, m)
				}
			}
		}
	})
}

func TestAMuteWarnsOfNoMemberThatCannotLeadAlone_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3}, func(w *world) {
		w.pass(time.Minute)
		w.stop("secondary")
		w.pass(time.Minute)
		if m := w.orderedMute("primary", v1.MuteSelection{Host: "web01"}); m.Warning != "" {
			w.t.Errorf("got the warning %q, want none", m.Warning)
		}
	})
}
