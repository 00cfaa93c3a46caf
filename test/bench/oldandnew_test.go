package bench

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"scomconnector/test/rig"
)

var (
	oldCommit = flag.String("old", rig.LastRelease, "the commit that BenchmarkOldAndNew compares with")
	rounds    = flag.Int("rounds", 5, "how often BenchmarkOldAndNew runs each program")
)

// comparisonLimit bounds BenchmarkOldAndNew: on a machine that is too busy for all rounds it shows those that there was time for.
const comparisonLimit = 14 * time.Minute

// backlogOf is how many alerts BenchmarkOldAndNew has waiting.
const backlogOf = 200_000

// fanOut is the number of destinations of a site that has several.
const fanOut = 4

// sites are what BenchmarkOldAndNew measures. Those of one node are also compared with the peer.
var sites = []struct {
	name                string
	nodes, destinations int
}{{"one node", 1, 1}, {"three nodes", 3, 1}, {"four destinations", 1, fanOut}}

// BenchmarkOldAndNew delivers the same backlog with the program of an older commit and with this one, in turn, so that both meet
// the same machine, and prints the medians.
func BenchmarkOldAndNew(b *testing.B) {
	begun, before := time.Now(), machineBusy(b)
	programs := []string{rig.BuildCommit(b, *oldCommit), rig.BuildSource(b, "../..")}
	peer, peerFault := buildPeer(b)
	runs := make([][2][]drained, len(sites))
	peers := make([][]drained, len(sites))
	var longest time.Duration
	done := 0
	for ; done < *rounds && time.Since(begun)+longest < comparisonLimit; done++ {
		start := time.Now()
		for which, program := range programs { // so what either one follows is the other one's run of the same kind
			for i, site := range sites {
				b.Run(fmt.Sprintf("%s/%s/%d", []string{"old", "new"}[which], site.name, done+1), func(b *testing.B) {
					// On a machine that others keep busy a leader must not lose an election over it.
					d := drain(b, backlog{nodes: site.nodes, node: rig.DefaultTiming, alerts: backlogOf, destinations: site.destinations, program: program})
					d.report(b)
					runs[i][which] = append(runs[i][which], d)
				})
				if b.Failed() {
					return
				}
			}
		}
		for i, site := range sites {
			if peerFault != nil || site.nodes > 1 {
				continue
			}
			b.Run(fmt.Sprintf("peer/%s/%d", site.name, done+1), func(b *testing.B) {
				d := drainPeer(b, peer, backlogOf, site.destinations)
				d.report(b)
				peers[i] = append(peers[i], d)
			})
			if b.Failed() {
				return
			}
		}
		longest = max(longest, time.Since(start))
	}
	fmt.Printf("\nOld is %s, new is %s. Medians of %d runs each, in turn; in brackets the lowest and the highest.\n", *oldCommit, describe(), done)
	fmt.Print("An alert counts once for each destination.\n\n")
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "\told\tnew\tnew/old, and that of each round")
	var syncs []float64
	for i, site := range sites {
		older, newer := runs[i][0], runs[i][1]
		compare(table, site.name+", alerts/s", each(older, perSecond), each(newer, perSecond))
		compare(table, site.name+", alerts for each second of processor time", each(older, perCPU), each(newer, perCPU))
		compare(table, site.name+", MB of memory", each(older, rss), each(newer, rss))
		syncs = append(syncs, each(append(older, newer...), func(d drained) float64 { return milliseconds(d.fsync) })...)
	}
	table.Flush()
	if peerFault != nil {
		fmt.Println("\nThere is no peer to compare with:", peerFault)
	}
	for i, site := range sites {
		if len(peers[i]) > 0 {
			comparePeer(os.Stdout, site.name, runs[i][1], peers[i])
		}
	}
	others := before.others(b)
	fmt.Printf("\nEvery batch is committed and synced to disk before the next one is sent. %s, fsync %.2f ms (%.2f to %.2f). Others used %.0f %% of the processors. It took %v.\n",
		thisMachine(), median(syncs), slices.Min(syncs), slices.Max(syncs), 100*others, time.Since(begun).Round(time.Second))
	if others > 0.1 {
		fmt.Println("The machine was busy: compare the alerts for each second of processor time, which others hardly change.")
	}
	if done < *rounds {
		fmt.Printf("There was no time for more than %d of %d rounds.\n", done, *rounds)
	}
}

func perSecond(d drained) float64 { return d.perSecond }
func perCPU(d drained) float64    { return d.perCPU }
func rss(d drained) float64       { return d.rss }

func each(all []drained, f func(drained) float64) (values []float64) {
	for _, d := range all {
		values = append(values, f(d))
	}
	return values
}

// compare writes one line: both medians, and their ratio. The two runs of a round follow each other, so how far the ratios of the
// rounds scatter says how much the ratio is worth.
func compare(w io.Writer, name string, older, newer []float64) {
	var ratios []float64
	for i := range older {
		ratios = append(ratios, newer[i]/older[i])
	}
	fmt.Fprintf(w, "%s\t%.0f (%.0f to %.0f)\t%.0f (%.0f to %.0f)\t%.3f (%.3f to %.3f)\n", name,
		median(older), slices.Min(older), slices.Max(older), median(newer), slices.Min(newer), slices.Max(newer),
		median(newer)/median(older), slices.Min(ratios), slices.Max(ratios))
}

func TestAComparisonShowsMediansAndScatter(t *testing.T) {
	var out strings.Builder
	compare(&out, "alerts/s", []float64{100, 300, 200}, []float64{110, 150, 190})
	if got, want := out.String(), "alerts/s\t200 (100 to 300)\t150 (110 to 190)\t0.750 (0.500 to 1.100)\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := median([]float64{4, 1, 3, 2}); got != 2.5 {
		t.Errorf("median of four: got %v, want 2.5", got)
	}
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// describe names the commit that is tested.
func describe() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		return "this tree"
	}
	return strings.TrimSpace(string(out))
}

// thisMachine names what the figures belong to.
func thisMachine() string {
	field := func(file, name string) string {
		text, _ := os.ReadFile(file) // what it does not say is unknown
		m := regexp.MustCompile(`(?m)^` + name + `\s*:\s*(.*)$`).FindSubmatch(text)
		if m == nil {
			return "unknown"
		}
		return string(m[1])
	}
	return fmt.Sprintf("%d processors (%s), memory %s, %s", runtime.NumCPU(), field("/proc/cpuinfo", "model name"), field("/proc/meminfo", "MemTotal"), runtime.Version())
}

// busy is how much processor time was used, by this benchmark and by all.
type busy struct {
	at        time.Time
	ours, all time.Duration
}

func machineBusy(b testing.TB) busy {
	b.Helper()
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		b.Fatal(err)
	}
	f := strings.Fields(string(stat)) // cpu user nice system idle iowait irq softirq steal
	if len(f) < 9 {
		b.Fatalf("/proc/stat has another form: %s", stat)
	}
	return busy{time.Now(), ticksOf(b, "self", 4), sumTicks(b, append(f[1:4], f[6:9]...))}
}

// others is the share of the processors' time since then that went to somebody else. The nodes must have ended.
func (before busy) others(b testing.TB) float64 {
	b.Helper()
	now := machineBusy(b)
	theirs := now.all - before.all - (now.ours - before.ours)
	return max(0, theirs.Seconds()) / now.at.Sub(before.at).Seconds() / float64(runtime.NumCPU())
}
