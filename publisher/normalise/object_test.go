package normalise

import (
	"testing"

	"scomconnector/poller/alert"
)

func TestTheObjectOfATitleAddsToTheHost(t *testing.T) {
	for _, c := range []struct{ what, principal, path, display, want string }{
		{"a disk", "srv01.contoso.com", "srv01.contoso.com", "C:", "C:"},
		{"a disk that ends its path", "srv01.contoso.com", `srv01.contoso.com\C:`, "C:", "C:"},
		{"the computer", "srv01.contoso.com", "", "SRV01.Contoso.com.", ""},
		{"its short name", "srv01.contoso.com", "", "SRV01", ""},
		{"its full name", "SRV01", "", "srv01.contoso.com", ""},
		{"its namesake in another domain", "srv01.contoso.com", "", "srv01.fabrikam.com", "srv01.fabrikam.com"},
		{"a file with its name", "SRV01", "", "srv01.log", "srv01.log"},
		{"a watcher", "", alert.WatchersPath, "srv01.contoso.com", ""},
		{"a watcher that another server hosts", "ms1.contoso.com", alert.WatchersPath, "srv01.contoso.com", "srv01.contoso.com"},
		{"a port of a device", "", "10.1.2.3", "10", "10"},
		{"a pool, which is its own host", "", "", "All Management Servers Resource Pool", ""},
		{"an object without a host", "", "", "/var", "/var"},
		{"several lines", "srv01", "", " Print\r\nSpooler ", "Print Spooler"},
		{"no object", "srv01", "srv01;SALES", "", ""},
		{"a database of the default instance", "", "sql07.contoso.com;MSSQLSERVER", "Orders", "Orders"},
		{"a database with its server's name", "", "sales.contoso.com.MSSQLSERVER", "Sales", "Sales"},
		{"a database of a named instance", "", "sql07.contoso.com;SALES", "Orders", "Orders (SALES)"},
		{"the same in a console's path", "SQL07", `sql07.contoso.com\SALES\Orders`, "Orders_log", "Orders_log (SALES, Orders)"},
		{"the same after a dot", "", "sql07.contoso.com.SQL2019", "Orders", "Orders (SQL2019)"},
		{"the same with an agent", "sql07.contoso.corp", "sql07.contoso.corp.SALES", "Orders", "Orders (SALES)"},
		{"an instance", "", "", "sql07.contoso.com.SQL2019", "SQL2019"},
		{"an instance as SQL Server names it", "sql07.contoso.com", "sql07.contoso.com;SALES", `SQL07\SALES`, "SALES"},
		{"an object that names its instance", "", "sql07.contoso.com;SALES", "SQL Server Agent (SALES)", "SQL Server Agent (SALES)"},
		{"a file group", "", "sql07.contoso.com;MSSQLSERVER;Orders", "PRIMARY", "PRIMARY (Orders)"},
		{"the same after a dot", "", "sql07.contoso.com.MSSQLSERVER;HR", "PRIMARY", "PRIMARY (HR)"},
		{"the same on a cluster's node", "node1.contoso.com", "sql07.contoso.com;SALES;Kunden Süd", "PRIMARY", "PRIMARY (SALES, Kunden Süd)"},
		{"a database with a domain's name", "sql07.contoso.corp", "sql07.contoso.corp;MSSQLSERVER;Corp", "PRIMARY", "PRIMARY (Corp)"},
		{"a number in the path", "", "sql07.contoso.com;MSSQLSERVER;DB1;1", "data", "data (DB1)"},
		{"a path that ends with the object", "srv01", `srv01\D:\Logs`, `d:\logs`, `d:\logs`},
		{"a watcher below its group", "ms1.contoso.com", alert.WatchersPath + ";srv01.contoso.com", "srv01.contoso.com", "srv01.contoso.com"},
		{"a key in braces", "web01", "web01;{1F3C8A52-7D0E-4B5C-9C55-0A1B2C3D4E5F};Shop", "Basket", "Basket (Shop)"},
		{"a very deep path", "web01", "web01;a;b;c;d;e;f;g", "Shop", "Shop (a, b, c, d, e, f)"},
		{"a key in the path", "web01", "web01;1f3c8a52-7d0e-4b5c-9c55-0a1b2c3d4e5f", "Shop", "Shop"},
	} {
		a := alert.Alert{PrincipalName: c.principal, ObjectPath: c.path, ObjectDisplayName: c.display}
		if got := ObjectOf(&a); got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

func TestATitleFitsTheHostThatMappingShows(t *testing.T) {
	watcher := alert.Alert{Name: "Down", ObjectPath: alert.WatchersPath, ObjectDisplayName: "srv01.contoso.com"}
	database := alert.Alert{Name: "Offline", ObjectPath: "sql07.contoso.com.SQL2019", ObjectName: "Orders"}
	titled := &Shape{Append: func(dst []byte, e *Event) []byte { return append(dst, e.Title(1024)...) }}
	for _, c := range []struct {
		alert        alert.Alert
		source, want string
	}{
		{watcher, "upper(split(host, '.')[0])", "Down on SRV01"},
		{watcher, "'Berlin'", "Down on Berlin: srv01.contoso.com"},
		{database, "split(host, '.')[0]", "Offline on sql07: Orders (SQL2019)"},
		{database, "path", "Offline on sql07.contoso.com.SQL2019: Orders"},
	} {
		got, err := compile(t, Config{Shape: titled, Mapping: map[string]string{"source": c.source}}).Append(nil, &c.alert)
		if err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v, want %q", c.source, got, err, c.want)
		}
	}
}
