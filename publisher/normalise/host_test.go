package normalise

import (
	"cmp"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func TestHostLadder(t *testing.T) {
	for _, c := range []struct {
		what                                      string
		principal, netbios, path, display, object string
		host, rule                                string
	}{
		{"an agent", "srv01.contoso.com", "SRV01", `srv01.contoso.com\C:`, "C:", "C:", "srv01.contoso.com", "principalname"},
		{"an agent in a workgroup", "SRV01", "SRV01", "", "SRV01", "SRV01", "SRV01", "principalname"},
		{"blanks around", " srv01.contoso.com ", "", "", "", "", "srv01.contoso.com", "principalname"},
		{"no principal name", "", "SRV01", "x;y", "C:", "C:", "SRV01", "netbioscomputername"},
		{"a principal name that is none", "NT AUTHORITY\\SYSTEM", "SRV01", "", "", "", "SRV01", "netbioscomputername"},
		{"a database", "", "", `SQL01.contoso.com\MSSQLSERVER`, "master", "master", "SQL01.contoso.com", "path"},
		{"a database, as SCOM itself separates", "", "", "SQL01.contoso.com;MSSQLSERVER", "msdb", "msdb", "SQL01.contoso.com", "path"},
		{"a database on a server without a domain", "", "", `SQL01\INST1`, "ERP", "ERP", "SQL01", "path"},
		{"a UNC-like path", "", "", `\\FILE01\share`, "share", "share", "FILE01", "path"},
		{"a cluster group", "", "", `SQLCLU01\Cluster Group`, "Cluster Group", "Cluster Group", "SQLCLU01", "path"},
		{"an operating system", "", "", "srv02.contoso.com", "Microsoft Windows Server 2019 Standard", "", "srv02.contoso.com", "path"},
		{"an operating system that nobody places", "", "", "", "Microsoft Windows Server 2019 Standard", "", "unknown", "unknown"},
		{"an engine named as its path", "", "", "MSSQLSERVER", "master", "master", "unknown", "unknown"},
		{"a path of the last resort", "", "", "SQL07", "msdb", "msdb", "SQL07", "path"},
		{"a heartbeat watcher", "", "", "Microsoft.SystemCenter.AgentWatchersGroup", "srv03.contoso.com", "x", "srv03.contoso.com", "objectname"},
		{"a network device", "", "", "", "switch-7.net.contoso.com", "SNMP", "switch-7.net.contoso.com", "objectname"},
		{"a network device by address", "", "", "", "10.1.2.3", "10.1.2.3", "10.1.2.3", "objectname"},
		{"a network device by IPv6", "", "", "", "2001:db8::7", "", "2001:db8::7", "objectname"},
		{"a network device without a domain", "", "", "", "SW-CORE-01", "", "SW-CORE-01", "displayname"},
		{"web application availability", "", "", "", "Shop - https://shop.contoso.com/login?a=b", "", "shop.contoso.com", "url"},
		{"a URL alone", "", "", "", "http://intranet/", "", "intranet", "url"},
		{"a URL of an address", "", "", "", "Check (https://[2001:db8::1]:8443/x)", "", "2001:db8::1", "url"},
		{"a distributed application", "", "", `Contoso Shop\Web tier`, "Web tier", "x", "Web tier", "displayname"},
		{"the management group", "", "", "", "All Management Servers Resource Pool", "Microsoft.SystemCenter.AllManagementServersPool",
			"All Management Servers Resource Pool", "displayname"},
		{"a class", "", "", "", "Microsoft.SystemCenter.HealthService", "", "unknown", "unknown"},
		{"a version", "", "", "", "10.0.17763", "", "10.0.17763", "displayname"},
		{"an instance after the host", "", "", "db-sh02.corp.example.com.SH02HA", "SH02HA", "SH02HA", "db-sh02.corp.example.com", "path"},
		{"an instance after the host, in another case", "", "", "db1.example.com.inst;x", "", "INST", "db1.example.com", "path"},
		{"a domain after the host", "", "", "dc01.emea.contoso.com", "contoso.com", "contoso.com", "dc01.emea.contoso.com", "path"},
		{"a domain's short name after the host", "", "", "dc01.contoso", "contoso", "contoso", "dc01.contoso", "path"},
		{"a cluster role", "", "", "", "FileRole (DC-DB2-FCS)", "FileRole (DC-DB2-FCS)", "DC-DB2-FCS", "objectname"},
		{"a cluster role of a full name", "", "", "", "File share (fs1.contoso.com)", "", "fs1.contoso.com", "objectname"},
		{"a cluster role of an instance", "", "", "", "SQL Server (INST0001)", "", "unknown", "unknown"},
		{"a remark in brackets", "", "", "", "Array (RAID-5)", "", "Array (RAID-5)", "displayname"},
		{"another remark", "", "", "", "Shop (production)", "", "Shop (production)", "displayname"},
		{"a network interface of Linux", "", "", "Red Hat Distribution", "eth0", "eth0", "unknown", "unknown"},
		{"a newer one", "", "", "Red Hat Distribution", "enp0s3", "enp0s3", "unknown", "unknown"},
		{"a file system of Linux", "", "", "Red Hat Distribution", "/var", "/var", "unknown", "unknown"},
		{"a disk of Linux", "", "", "", "sda1", "sda1", "unknown", "unknown"},
		{"an operating system that is not Windows", "", "", "", "Red Hat Enterprise Linux Server release 7.9 (Maipo)", "", "unknown", "unknown"},
		{"a server called as an interface begins", "", "", "", "ENTERPRISE1", "", "ENTERPRISE1", "displayname"},
		{"a file", "", "", "", "backup.log", "", "backup.log", "displayname"},
		{"nothing at all", "", "", "", "", "", "unknown", "unknown"},
		{"a drive", "", "", "", "D:", "D:", "unknown", "unknown"},
		{"a trap before a separator", "", "", `master\dbo`, "dbo", "dbo", "dbo", "displayname"},
		{"a bare separator", "", "", `\`, "", "", "unknown", "unknown"},
		{"an umlaut", "BÜRO-SRV01.contoso.com", "", "BÜRO-SRV01.contoso.com", "C:", "C:", "BÜRO-SRV01.contoso.com", "principalname"},
		{"an umlaut in the domain", "srv1.müller.local", "SRV1", "", "C:", "C:", "srv1.müller.local", "principalname"},
		{"Cyrillic", "", "", `СЕРВЕР-1С.пример.рф\x`, "Диспетчер печати", "", "СЕРВЕР-1С.пример.рф", "path"},
		{"Japanese", "", "サーバー01", "", "C:", "C:", "サーバー01", "netbioscomputername"},
		{"a script with marks", "सर्वर1.contoso.com", "", "", "C:", "C:", "सर्वर1.contoso.com", "principalname"},
		{"a heartbeat watcher with an umlaut", "", "", "", "büro1.contoso.com", "", "büro1.contoso.com", "objectname"},
		{"a sign that is no letter", "srv→1.contoso.com", "SRV\u00a01", "", "C:", "C:", "unknown", "unknown"},
		{"broken UTF-8", "srv\xff.contoso.com", "SRV\xff", "", "C:", "C:", "unknown", "unknown"},
		{"a cluster role in Cyrillic", "", "", "", "Роль (КЛАСТЕР1)", "", "КЛАСТЕР1", "objectname"},
		{"a short remark in Cyrillic", "", "", "", "Массив (ЦОД-1)", "", "Массив (ЦОД-1)", "displayname"},
		{"a remark in Japanese", "", "", "", "売上 (第1四半期の集計)", "", "売上 (第1四半期の集計)", "displayname"},
		{"a cluster group in English", "", "", "CLU01", "Cluster Group", "Cluster Group", "CLU01", "path"},
		{"a cluster group in German", "", "", "CLU01", "Clustergruppe", "Clustergruppe", "CLU01", "path"},
		{"a cluster group in French", "", "", "CLU01", "Groupe du cluster", "Groupe du cluster", "CLU01", "path"},
		{"a machine below another name", "", "", "SITE1", "SW-CORE-01", "", "SW-CORE-01", "displayname"},
		{"a part of an application", "", "", "Shop", "Web tier", "", "Web tier", "displayname"},
		{"a broken URL", "", "", "", "http://[::1", "", "http://[::1", "displayname"},
	} {
		host, rule := rawHostOf(&alert.Alert{
			PrincipalName: c.principal, NetbiosComputer: c.netbios, ObjectPath: c.path, ObjectDisplayName: c.display, ObjectName: c.object,
		})
		if host != c.host || rule != c.rule {
			t.Errorf("%s: got %q by %s, want %q by %s", c.what, host, rule, c.host, c.rule)
		}
	}
}

func TestOnlyAnInstanceOfSQLServerIsCutFromAHost(t *testing.T) {
	for name, cut := range map[string]string{
		"sql01.contoso.de.MSSQLSERVER": "sql01.contoso.de", "SQL01.CONTOSO.COM.INST1": "SQL01.CONTOSO.COM", "db.corp.local.SQLPROD": "db.corp.local",
		"SRV.CONTOSO.COM": "", "srv.contoso.LOCAL": "", "srv.contoso.com.AU": "", "srv.contoso.com.LOCAL": "", "srv.hq.ad.CORP1": "",
		"srv.local.CORP1": "", "db.contoso.SQLLAB": "", "10.1.2.100": "",
	} {
		for _, a := range []*alert.Alert{{ObjectPath: name}, {ObjectPath: name + ";Sales"}, {ObjectName: name}} {
			if got, want := MustCompile(t, Config{}).defaultEvent(a).Text[TextSource], cmp.Or(cut, name); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
}

func TestFiltersAndSignaturesWithAnInstanceKeepWorking(t *testing.T) {
	a := &alert.Alert{ObjectPath: "sql01.contoso.com.INST1"}
	for filter, want := range map[string]bool{
		"host endsWith '.contoso.com'": true, "host != 'sql01.contoso.com'": false,
		"host endsWith '.inst1'": true, "host != 'sql01.contoso.com.INST1'": false,
	} {
		if got := MustCompile(t, Config{Filter: filter}).Wants(a); got != want {
			t.Errorf("%s: got %t", filter, got)
		}
	}
	event, err := MustCompile(t, Config{Mapping: map[string]string{"signature": "host"}}).Append(nil, a)
	if !strings.Contains(string(event), `"signature":"sql01.contoso.com.INST1"`) {
		t.Errorf("got %s, %v", event, err)
	}
}

func TestAFilterThatNamesTheDomainAlsoGetsItsInstances(t *testing.T) {
	for _, c := range []struct {
		path, filter string
		want         bool
	}{
		{"sql01.contoso.de.SALES", "host endsWith '.contoso.de'", true},
		{"sql01.emea.contoso.de.SALES;Orders", `host in ["SQL01.emea.contoso.de"]`, true},
		{"sql01.contoso.de.PROD", "host endsWith '.contoso.de' && !(host startsWith 'prodtest')", true},
		{"sql01.prod.contoso.de.PROD", "host endsWith '.prod.contoso.de'", true},
		// No alert is lost, so none can fall between two teams.
		{"sql01.contoso.de.PROD", "!(host endsWith '.contoso.de')", true},
		{"sql01.contoso.de.PROD2", "host contains '.contoso.de' && host matches 'PROD[0-9]$'", true},
		{"sql01.contoso.de.TEST", "host contains '.contoso.de' && !(host endsWith 'test')", false},
		{"sql01.contoso.de.SALES", "host contains '.contoso.de' && host endsWith 'sales'", true},
		{"SRV01.CONTOSO.COM.AU", "host endsWith '.contoso.com'", false},
		{"SRV01.CORP.LOCAL", "host endsWith '.corp'", false},
		{"SRV01.EMEA.CONTOSO.LOCAL", "!(host contains '.emea.contoso.')", false},
		{"srv01.contoso.de.LOCAL", "!(host endsWith '.local')", false},
	} {
		if got := MustCompile(t, Config{Filter: c.filter}).Wants(&alert.Alert{ObjectPath: c.path}); got != c.want {
			t.Errorf("%s with %s: got %t", c.path, c.filter, got)
		}
	}
}
