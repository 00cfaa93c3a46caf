package normalise

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

var siteComputers = []string{"sql07.contoso.corp", "sql08.prod.contoso.de", "db1.contoso.com", "SRV01.EMEA.CONTOSO.LOCAL", "dmz-sql", "büro1.contoso.corp"}

// listed looks the alert's computer up, as a pipeline's source does.
func listed(a alert.Alert) *alert.Alert {
	if name := AmbiguousHostName(&a); name != "" {
		a.Computer = ListedComputer(name, func(name string) bool {
			return slices.ContainsFunc(siteComputers, func(c string) bool { return strings.EqualFold(c, name) })
		})
	}
	return &a
}

func database(path string) *alert.Alert {
	return listed(alert.Alert{ObjectPath: path, ObjectDisplayName: "Orders", ObjectName: "Orders"})
}

var instances = []string{"SALES", "HR", "A", "LOG", "DB$1", "X#", "sales", "MSSQLSERVER", "SQLPROD", "PROD", "CORP", "Orders", "_1"}

func TestTheHostOfANamedInstanceIsItsServer(t *testing.T) {
	for _, server := range siteComputers {
		for _, instance := range instances {
			name := server + "." + instance
			for _, a := range []*alert.Alert{database(name), database(name + ";Orders"), listed(alert.Alert{ObjectName: name})} {
				if got := MustCompile(t, Config{}).defaultEvent(a).Text[TextSource]; got != server {
					t.Errorf("%s: got the source %s, want %s", name, got, server)
				}
				for _, entry := range []string{server, withoutDomain(server)} {
					if !MustCompile(t, Config{Computers: []string{entry}}).Wants(a) {
						t.Errorf("%s: Computers %s does not select it", name, entry)
					}
				}
			}
		}
	}
}

func TestAListedComputerIsNeverCut(t *testing.T) {
	a := listed(alert.Alert{ObjectPath: "sql07.contoso.corp", ObjectDisplayName: "corp"})
	if got := HostOf(a); got != "sql07.contoso.corp" {
		t.Errorf("a database that is named like the domain: got the host %s", got)
	}
	if MustCompile(t, Config{Computers: []string{"*.contoso"}}).Wants(database("SRV01.EMEA.CONTOSO.LOCAL")) {
		t.Error("Computers takes the domain's last label for an instance")
	}
}

func TestOnlyNamesThatMayHaveAnInstanceAreInDoubt(t *testing.T) {
	for _, a := range []alert.Alert{
		{PrincipalName: "sql07.contoso.corp", ObjectPath: "sql07.contoso.corp.SALES"},
		{NetbiosComputer: "SQL07", ObjectPath: "sql07.contoso.corp.SALES"},
		{ObjectPath: alert.WatchersPath, ObjectDisplayName: "sql07.contoso.corp"},
		{ObjectPath: `SQL07\SALES`, ObjectDisplayName: "orders.archive"},
		{ObjectDisplayName: "10.1.2.3"},
		{ObjectDisplayName: "All Management Servers Resource Pool", ObjectName: "Microsoft.SystemCenter.AllManagementServersPool"},
		{ObjectDisplayName: "https://shop.contoso.com"},
		{},
	} {
		if got := AmbiguousHostName(&a); got != "" {
			t.Errorf("%s %s: got %s, want no doubt", a.ObjectPath, a.ObjectDisplayName, got)
		}
	}
}

func TestFiltersSeeTheServerAndMayNameTheInstance(t *testing.T) {
	for filter, want := range map[string]bool{
		"host endsWith '.contoso.corp'":            true,
		"!(host endsWith '.contoso.corp')":         false,
		"host != 'sql07.contoso.corp'":             false,
		"host matches 'contoso[.]corp$'":           true,
		"host endsWith '.corp'":                    true,
		"host == 'sql07'":                          true,
		"split(host, '.')[-1] == 'corp'":           true,
		"let h = host; h endsWith '.corp'":         true,
		"let h = host; !(h endsWith '.corp')":      false,
		"host == 'sql07.contoso.corp.SALES'":       true,
		"host != 'sql07.contoso.corp.sales'":       false,
		"host == 'sql07.contoso.corp.HR'":          false,
		"host matches 'SAL.S$'":                    true,
		"split(host, '.')[-1] == 'SALES'":          true,
		"any(['.HR', '.SALES'], host endsWith #)":  true,
		"none(['.HR', '.SALES'], host endsWith #)": false,
		"let h = host; h endsWith '.sales'":        true,

		"host endsWith '.corp' and host not in ['sql07.contoso.corp.SALES']": false,
		"host endsWith '.corp' and host contains 'sales'":                    true,
		"host endsWith '.corp' and path != 'x.contoso.corp.SALES'":           true,
		"host endsWith '.SALES' and managementPack == 'x'":                   true, // until its rule is looked up
	} {
		n, a := MustCompile(t, Config{Filter: filter}), database("sql07.contoso.corp.SALES")
		if got := n.Wants(a); got != want {
			t.Errorf("%s: got %t", filter, got)
		}
		if why := n.WhyFiltered(a); len(why) == 0 != want {
			t.Errorf("%s: it is held because of %v", filter, why)
		}
	}
}

func TestReleasedSettingsKeepTheInstance(t *testing.T) {
	a := database("sql07.contoso.corp.SALES")
	if !MustCompile(t, Config{Computers: []string{"*.SALES"}}).Wants(a) {
		t.Error("Computers cannot name the instance")
	}
	e := decode(t, MustCompile(t, Config{Mapping: map[string]string{"signature": "host + name"}}), a)
	if e["signature"] != "sql07.contoso.corp.SALES" || e["source"] != "sql07.contoso.corp.SALES" {
		t.Errorf("got the signature %v and the source %v, want the name with its instance", e["signature"], e["source"])
	}
	if MustCompile(t, Config{Filter: "host contains 'sql'"}).Wants(database("db1.contoso.com.MSSQLSERVER")) {
		t.Error("an instance matches that no release has shown to the Filter")
	}
}

// drawComparison compares host with a part of a name that the site's alerts may have.
func drawComparison(r *rand.Rand) string {
	labels := strings.Split(siteComputers[r.IntN(len(siteComputers))]+"."+instances[r.IntN(len(instances))], ".")
	from := r.IntN(len(labels))
	text := strings.Join(labels[from:from+1+r.IntN(len(labels)-from)], ".")
	forms := []string{
		"host == '%s'", "host != '%s'", "host in ['%s', 'web1']", "host not in ['%s']", "host endsWith '.%s'", "host startsWith '%s'",
		"host contains '%s'", "host matches '%s$'", "lower(host) endsWith '%s'", "split(host, '.')[-1] == '%s'", "any(['%s'], host endsWith #)",
	}
	return fmt.Sprintf(forms[r.IntN(len(forms))], text)
}

func drawHostFilter(r *rand.Rand, depth int) string {
	if depth == 0 || r.IntN(2) == 0 {
		return drawComparison(r)
	}
	forms := []string{"(%s) and (%s)", "(%s) or (%s)", "(%s) and not (%s)"}
	return fmt.Sprintf(forms[r.IntN(len(forms))], drawHostFilter(r, depth-1), drawHostFilter(r, depth-1))
}

func TestExactlyOneOfAFilterAndItsNegationSelectsEachAlertOfAListedServer(t *testing.T) {
	var alerts []*alert.Alert
	for _, server := range siteComputers {
		alerts = append(alerts, database(server), listed(alert.Alert{PrincipalName: server}),
			listed(alert.Alert{ObjectPath: alert.WatchersPath, ObjectDisplayName: server}))
		for _, instance := range instances {
			alerts = append(alerts, database(server+"."+instance))
		}
	}
	r, selected := rand.New(rand.NewPCG(1, 2)), 0
	const filters = 400
	for range filters {
		filter := drawHostFilter(r, 2)
		one, other := MustCompile(t, Config{Filter: filter}), MustCompile(t, Config{Filter: "not (" + filter + ")"})
		for _, a := range alerts {
			got := one.Wants(a)
			if got == other.Wants(a) {
				t.Fatalf("%s and its negation are both %t for %s %s", filter, got, a.ObjectPath, a.Host)
			}
			if got {
				selected++
			}
		}
	}
	if all := filters * len(alerts); selected < all/10 || selected > all*9/10 {
		t.Errorf("the Filters select %d of %d alerts, so they test little", selected, all)
	}
}

func TestTheReasonShowsTheNameThatHasDecided(t *testing.T) {
	for filter, want := range map[string]string{"not (host contains 'test')": "sql07.contoso.corp.TEST", "host endsWith '.com'": "sql07.contoso.corp"} {
		if why := MustCompile(t, Config{Filter: filter}).WhyFiltered(database("sql07.contoso.corp.TEST")); len(why) != 1 || why[0].Values[0].Value != want {
			t.Errorf("%s: got %v, want the host %s", filter, why, want)
		}
	}
}
