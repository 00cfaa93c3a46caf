package raftnode

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
)

// A machine that is suspended again and again for longer than the timing allows says so, once in
// the log; a single time is nothing.
func TestAMachineThatIsTooSlowSaysSo(t *testing.T) {
	members := func(n int) []cluster.Member { return make([]cluster.Member, n) }
	for _, c := range []struct {
		members     int
		timing      string
		still, disk time.Duration
	}{
		{3, "lan", 250 * time.Millisecond, 500 * time.Millisecond},
		{3, "relaxed", time.Second, 2 * time.Second},
		{2, "lan", 400 * time.Millisecond, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			s := newSlowness(Config{Timing: c.timing, Members: members(c.members)}, hclog.New(&hclog.LoggerOptions{Output: &log}))
			says := func(what string, want ...string) {
				t.Helper()
				now := s.report(time.Now())
				if (now.Text != "") != (len(want) > 0) || (now.Remedy != "") != (len(want) > 0) {
					t.Errorf("%d members, %s, %s: says %q, do %q", c.members, c.timing, what, now.Text, now.Remedy)
				}
				for _, w := range want {
					if !strings.Contains(now.Text+" "+now.Remedy, w) {
						t.Errorf("%d members, %s, %s: says %q, do %q; want %q", c.members, c.timing, what, now.Text, now.Remedy, w)
					}
				}
			}
			for range 1000 {
				s.observePause(c.still-time.Millisecond, time.Now())
				s.observeWrite(c.disk-time.Millisecond, time.Now())
				synctest.Sleep(time.Second)
			}
			says("always just fast enough")
			for range 9 { // one bad moment
				s.observePause(c.still, time.Now())
				synctest.Sleep(time.Second)
			}
			says("one occasion")
			synctest.Sleep(time.Minute)
			s.observePause(c.still, time.Now())
			says("two")
			s.observeWrite(c.disk, time.Now())
			says("two, and one of the disk")
			synctest.Sleep(time.Minute)
			s.observePause(3*c.still, time.Now())
			says("three", "Timing "+c.timing, "paused 3 times for "+c.still.String(), "at worst "+(3*c.still).String(), "CPU")
			for range 2 {
				synctest.Sleep(time.Minute)
				s.observeWrite(2*c.disk, time.Now())
			}
			says("the disk, too", "paused 3 times", "its disk took "+c.disk.String(), "DataDir")
			if advised := strings.Contains(s.report(time.Now()).Remedy, "relaxed"); advised != (c.timing != "relaxed") {
				t.Errorf("%s: advises relaxed: %v", c.timing, advised)
			}
			synctest.Sleep(slowWindow)
			s.logChange(time.Now())
			says("ten quiet minutes later")
			if warns, infos := strings.Count(log.String(), "[WARN]"), strings.Count(log.String(), "[INFO]"); warns != 1 || infos != 1 {
				t.Errorf("%d warnings and %d notes in the log, want one each: %s", warns, infos, log.String())
			}
			for n := range 1000 {
				s.observePause(time.Duration(n)*time.Second, time.Now())
				synctest.Sleep(minEpisodeGap)
			}
			if len(s.pauses) > maxEpisodes {
				t.Errorf("%d occasions are kept, want at most %d", len(s.pauses), maxEpisodes)
			}
		})
	}
	lone := newSlowness(Config{Timing: "lan", Members: members(1)}, hclog.NewNullLogger())
	for n := range 10 {
		lone.observePause(time.Hour, time.Now().Add(time.Duration(n)*time.Minute))
	}
	if got := lone.report(time.Now().Add(10 * time.Minute)); got.Text != "" {
		t.Errorf("a single node, which nobody takes for lost, says %q", got.Text)
	}
}
