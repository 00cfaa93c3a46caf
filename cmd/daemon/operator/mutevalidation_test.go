package operator

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/hostname"
)

const (
	scomAndLAM = `"ScomServers": [{"ScomAddressHost": "scom1", "Domain": "CONTOSO", "UserId": "svc", "Password": "plain:x"}],
		"MoogServers": [{"MoogUrl": "http://lam1:80/events/scom"}]`
	oneDestination  = `{` + scomAndLAM + `}`
	twoDestinations = `{` + scomAndLAM + `, "Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://hook:80/"}]}`
)

var orderTime = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func parsedSettings(t *testing.T, text string) *settings.Cluster {
	t.Helper()
	cfg, faults := settings.ParseCluster(settings.InUseName, []byte(text), settings.Options{Dir: t.TempDir()})
	if err := faults.Err(); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func checkRefusal(t *testing.T, o v1.MuteOrder, err error, want string) {
	t.Helper()
	if want == "" && err != nil {
		t.Errorf("%+v: got %v, want it accepted", o, err)
	}
	refused := errors.Is(err, api.ErrInvalidMute) && strings.Contains(err.Error(), want)
	if want != "" && !refused {
		t.Errorf("%+v: got %v, want a refusal with %q", o, err, want)
	}
}

func TestAMuteSelectsSomethingAndNotEverythingByAccident(t *testing.T) {
	cfg := parsedSettings(t, twoDestinations)
	for selection, want := range map[v1.MuteSelection]string{
		{Host: "web01"}:                        "",
		{Host: "*.contoso.com"}:                "",
		{Host: "*", Alert: "Disk is full"}:     "",
		{Destination: "hook"}:                  "",
		{Alarms: true}:                         "",
		{All: true, Alarms: true}:              "",
		{}:                                     "selects nothing",
		{Host: "*"}:                            "use --all",
		{Host: "*.*", Alarms: true}:            "use --all",
		{All: true, Host: "web01"}:             "cannot be combined",
		{All: true, Alert: "Disk is full"}:     "cannot be combined",
		{Object: "Sales"}:                      "",
		{Host: "*", Object: "C:"}:              "",
		{All: true, Object: "Sales"}:           "cannot be combined",
		{Host: "sql07", Object: " "}:           "the object has only blanks",
		{Object: "Sales\n"}:                    "the object has a line break",
		{Object: strings.Repeat("x", 1025)}:    "1025 bytes, and may have 1024",
		{Host: `CONTOSO\web01`}:                "is not a host name",
		{Host: "web01,web02"}:                  "is not a host name",
		{Host: "web0?"}:                        `"web0?"`,
		{Destination: "pager"}:                 "choose default or hook",
		{Host: " ", Destination: "hook"}:       "the host has only blanks",
		{Alert: "Disk\x1b[2J"}:                 "control character",
		{Alert: "Disk\u202e"}:                  "control character",
		{Alert: "Gr\xf6\xdfe"}:                 "not valid UTF-8",
		{Alert: "Gr\ufffde"}:                   "not valid UTF-8",
		{Alert: strings.Repeat("x", 769)}:      "769 bytes, and may have 768",
		{Host: strings.Repeat("x", 257)}:       "257 bytes, and may have 256",
		{Alert: strings.Repeat("\u76e3", 256)}: "",
	} {
		o := v1.MuteOrder{MuteSelection: selection, Seconds: 60}
		_, err := newMute(o, cfg, orderTime)
		checkRefusal(t, o, err, want)
	}
}

func TestMutingTheOnlyDestinationNeedsAll(t *testing.T) {
	cfg := parsedSettings(t, oneDestination)
	for selection, want := range map[v1.MuteSelection]string{
		{Destination: "default"}:                "only destination",
		{Destination: "default", Host: "*"}:     "only destination",
		{Destination: "default", All: true}:     "",
		{Destination: "default", Alarms: true}:  "",
		{Destination: "default", Host: "web01"}: "",
	} {
		o := v1.MuteOrder{MuteSelection: selection, Seconds: 60}
		_, err := newMute(o, cfg, orderTime)
		checkRefusal(t, o, err, want)
	}
}

func TestTheChoiceForTheEndIsKnownAndHasAnEffect(t *testing.T) {
	cfg := parsedSettings(t, twoDestinations)
	alerts, alarms := v1.MuteSelection{Host: "web01", Alarms: true}, v1.MuteSelection{Destination: "hook", Alarms: true}
	for _, c := range []struct {
		selection v1.MuteSelection
		atEnd     v1.AtEnd
		refusal   string
	}{
		{alerts, v1.AtEndAll, ""},
		{alerts, v1.AtEndMonitors, ""},
		{alerts, "rules", `"rules" is no choice`},
		{alarms, v1.AtEndAll, ""},
		{alarms, v1.AtEndMonitors, "only alarms"},
	} {
		o := v1.MuteOrder{MuteSelection: c.selection, AtEnd: c.atEnd, Seconds: 60}
		_, err := newMute(o, cfg, orderTime)
		checkRefusal(t, o, err, c.refusal)
	}
}

func TestAMutesCommentIsOneShortLine(t *testing.T) {
	for comment, want := range map[string]string{"disk swap": "", " ": "", "a\nb": "line break", strings.Repeat("x", 257): "the comment has 257 bytes"} {
		o := v1.MuteOrder{Comment: comment}
		checkRefusal(t, o, checkMuteTexts(o), want)
	}
}

func TestAMuteLastsAtMostThirtyDays(t *testing.T) {
	const day = 24 * time.Hour
	in := orderTime.Add
	for _, c := range []struct {
		order       v1.MuteOrder
		from, until time.Time
		refusal     string
	}{
		{order: v1.MuteOrder{Seconds: 60}, from: orderTime, until: in(time.Minute)},
		{order: v1.MuteOrder{Seconds: 30 * 86400}, from: orderTime, until: in(30 * day)},
		{order: v1.MuteOrder{From: in(day), Seconds: 60}, from: in(day), until: in(day + time.Minute)},
		{order: v1.MuteOrder{From: in(-time.Hour), Seconds: 7200}, from: orderTime, until: in(time.Hour)},
		{order: v1.MuteOrder{Until: in(day)}, from: orderTime, until: in(day)},
		{refusal: "needs a duration or an end"},
		{order: v1.MuteOrder{Seconds: 60, Until: in(day)}, refusal: "both"},
		{order: v1.MuteOrder{Seconds: -60}, refusal: "negative"},
		{order: v1.MuteOrder{Seconds: math.MaxInt64}, refusal: "more than 30 days"},
		{order: v1.MuteOrder{From: in(34 * day), Seconds: 4 * 3600}, from: in(34 * day), until: in(34*day + 4*time.Hour)},
		{order: v1.MuteOrder{From: in(34 * day), Until: in(65 * day)}, refusal: "more than 30 days"},
		{order: v1.MuteOrder{From: in(366 * day), Seconds: 60}, refusal: "more than a year from now"},
		{order: v1.MuteOrder{Until: in(30*day + time.Second)}, refusal: "more than 30 days"},
		{order: v1.MuteOrder{Until: orderTime}, refusal: "in the past"},
		{order: v1.MuteOrder{From: in(day), Until: in(time.Hour)}, refusal: "not after its start"},
	} {
		from, until, err := mutePeriod(c.order, orderTime)
		checkRefusal(t, c.order, err, c.refusal)
		asWanted := from.Equal(c.from) && until.Equal(c.until)
		if err == nil && !asWanted {
			t.Errorf("%+v: got %v to %v, want %v to %v", c.order, from, until, c.from, c.until)
		}
	}
}

func TestAMuteForNextMonthCanBeExtended(t *testing.T) {
	from := orderTime.AddDate(0, 0, 34)
	m := state.Mute{From: from, Until: from.Add(time.Hour)}
	if err := checkExtension(m, from.Add(2*time.Hour), orderTime); err != nil {
		t.Error(err)
	}
}

func TestAListOfHostsIsCheckedLikeOneHost(t *testing.T) {
	cfg := parsedSettings(t, twoDestinations)
	for _, c := range []struct {
		hosts []string
		want  string
	}{
		{hosts: numberedHosts("web%d", 1000)},
		{hosts: numberedHosts("web%d", 1001), want: "1,001 hosts, and may have 1,000"},
		{hosts: numberedHosts("web%0250d", 200), want: "50,600 bytes in all"},
		{hosts: []string{"web01", "web–02"}, want: `"web–02" is not a host name`},
		{hosts: []string{"web01", "*"}, want: `the host "*" matches every alert`},
		{hosts: []string{" "}, want: "it is empty"},
	} {
		o := v1.MuteOrder{MuteSelection: v1.MuteSelection{Hosts: hostname.NewList(c.hosts...), Alarms: true}, Seconds: 60}
		_, err := newMute(o, cfg, orderTime)
		checkRefusal(t, o, err, c.want)
	}
}

func numberedHosts(format string, count int) (hosts []string) {
	for i := range count {
		hosts = append(hosts, fmt.Sprintf(format, i))
	}
	return hosts
}
