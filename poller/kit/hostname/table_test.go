package hostname

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
)

var listed = []string{"web01", "db-02", "hv01", "hv02", "zeus", "sharepointfrontend01", "application-prod-1", "application-prod-2"}

func hostsIn(text, column string, computers []string) (Selection, error) {
	table, err := ReadTable(text)
	if err != nil {
		return Selection{}, err
	}
	return table.Hosts(column, func() []string { return computers })
}

func TestEveryFormOfAListGivesTheSameHosts(t *testing.T) {
	want := []string{"web01.contoso.com", "db-02"}
	for form, text := range map[string]string{
		"lines":             "web01.contoso.com\ndb-02",
		"Notepad":           "\ufeffweb01.contoso.com \r\n\r\n\u00a0db-02\r\n",
		"Excel for the Mac": "web01.contoso.com\rdb-02\r",
		"comments":          "# wave 1, Tuesday\nweb01.contoso.com\n#web03\ndb-02\n",
		"repeats":           "web01.contoso.com\ndb-02\nWEB01.contoso.com\n",
		"one line":          `web01.contoso.com, "db-02"`,
		"one row":           "web01.contoso.com\tdb-02\n",
		"a heading":         "Rechner\nweb01.contoso.com\ndb-02\n",
		"a title":           "Patch night, wave 1\n\nHost\nweb01.contoso.com\ndb-02\n",
		"a table's title":   "January;;\nOwner;Server name;Wave\nann;web01.contoso.com;1\nann;db-02;2\n",
		"a numbered plan":   "#,Server,Start\n1,web01.contoso.com,2027-01-12T22:00Z\n2,db-02,2027-01-12T23:00Z\n",
		"signs in cells":    "# , Server\n#1,web01.contoso.com\n#,web03\n#REF!,db-02\n",
		"sep":               "sep=;\r\nHost;Path\r\nweb01.contoso.com;CN=a,OU=b,DC=c\r\ndb-02;CN=d,OU=e,DC=f\r\n",
		"copied cells":      "Owner\tNote\tHost\n\t\tweb01.contoso.com\nbob\t\"two\nlines\"\tdb-02\n",
		"another code page": "Host,Owner\nweb01.contoso.com,M\xfcller\ndb-02,19\" rack\n",
		"Format-Table":      "\r\nDisplayName      \r\n-----------      \r\nweb01.contoso.com\r\ndb-02            \r\n\r\n",
		"joined exports":    "\"Name\"\n\"web01.contoso.com\"\n\"Name\"\n\"db-02\"\n",
		"empty columns":     ";web01.contoso.com;;\n;;;\n;db-02;;\n",
		"RVTools":           "VM,Powerstate,DNS Name,Host\nWEB01,poweredOn,web01.contoso.com,esx1.contoso.com\ndb-02,poweredOff,,esx1.contoso.com\n",
		"WSUS": "Id,FullDomainName,IPAddress,ClientVersion\n" +
			"d3144ac9-4316-45ce-94b9-f50936219e24,web01.contoso.com,10.0.0.1,10.0.17763.1\n" +
			"a3144ac9-4316-45ce-94b9-f50936219e25,db-02,10.0.0.2,10.0.20348.1\n",
		"models and waves": "FullDomainName,Model,Group\nweb01.contoso.com,DL380,Wave1\ndb-02,R740,Wave2\n",
		"Get-ADComputer": "DistinguishedName,DNSHostName,SID\n" +
			`"CN=WEB01,DC=contoso",web01.contoso.com,S-1-5-21-1-1105` + "\n" + `"CN=DB-02,DC=contoso",db-02,S-1-5-21-1-1106`,
		"Configuration Manager": "ResourceID,Netbios_Name0,Full_Domain_Name0\n1,web01.contoso.com,contoso.com\n2,db-02,contoso.com\n",
		"Active Directory": "#TYPE Selected.Microsoft.ActiveDirectory.Management.ADComputer\r\n" +
			`"Enabled","Name","DNSHostName","SamAccountName"` + "\r\n" +
			`"True","WEB01","web01.contoso.com","WEB01$"` + "\r\n" + `"True","db-02",,"DB-02$"` + "\r\n",
	} {
		if got, err := hostsIn(text, "", listed); err != nil || !slices.Equal(got.Hosts, want) || got.Warning != "" {
			t.Errorf("%s: got %+v and the error %v, want %q", form, got, err, want)
		}
	}
}

func TestEachRowIsAHostOrIsReported(t *testing.T) {
	const virtualMachines = "VMName,State,ComputerName\nweb01,Running,hv01\nnew07,Off,hv01\n"
	for _, c := range []struct {
		text, column     string
		isSCOMDown       bool
		hosts            string
		heading, warning string
	}{
		{text: "new01\nweb01\nserver\nsql*\n10.1.2.3", hosts: "new01 web01 server sql* 10.1.2.3"},
		{text: "firewall", hosts: "firewall"},
		{text: "zeus\nweb01", hosts: "zeus web01"},
		{text: "hermes\nzeus\nweb01\napollo", hosts: "hermes zeus web01 apollo"},
		{text: "Name0\nweb01\nTotal", hosts: "web01", heading: "Name0", warning: `line 3 ("Total")`},
		{text: "Host\nweb01\nTotal", isSCOMDown: true, hosts: "Host web01 Total"},
		{text: "Wave 1\nweb01\nTotal: 1", hosts: "web01", warning: `lines 1 ("Wave 1") and 3`},
		{text: "Host,Disks\nnew07,1\nweb01,2\nTotal,3", hosts: "new07 web01", heading: "Host", warning: "line 4"},
		{text: "Host,Owner\nweb01,ann\n,bob\n1,Total", hosts: "web01", heading: "Host", warning: `lines 3 ("bob") and 4`},
		{text: "Owner,Host\nann,web01\nann,db-02", isSCOMDown: true, hosts: "web01 db-02", heading: "Host"},
		{text: "Host,Owner\nweb01,ann\ndb-02,bob", isSCOMDown: true, hosts: "web01 db-02", heading: "Host"},
		{text: "Name,DNSHostName\nNEWLONGSERVERNA,newlongservername.a.com", hosts: "newlongservername.a.com", heading: "Name"},
		{text: "SHAREPOINTFRONT\nAPPLICATION-PRO\nweb01", hosts: "sharepointfrontend01 APPLICATION-PRO web01"},
		{text: virtualMachines, column: "vmname", hosts: "web01 new07", heading: "VMName"},
		{text: virtualMachines, column: "ComputerName", isSCOMDown: true, hosts: "hv01", heading: "ComputerName"},
	} {
		computers := listed
		if c.isSCOMDown {
			computers = nil
		}
		got, err := hostsIn(c.text, c.column, computers)
		warnsAsWanted := strings.Contains(got.Warning, c.warning) && (got.Warning == "") == (c.warning == "")
		if err != nil || strings.Join(got.Hosts, " ") != c.hosts || got.Heading != c.heading || !warnsAsWanted {
			t.Errorf("%+v: got %+v and the error %v", c, got, err)
		}
	}
}

func TestAnAmbiguousListIsRefusedWithItsCause(t *testing.T) {
	const several = "several columns that could be the hosts"
	for text, want := range map[string]string{
		"#TYPE x\n":                       "names no host",
		"PK\x03\x04\x14\x00":              "CSV UTF-8",
		"web01;ann\ndb-02;bob\n":          "2 columns in line 1, and no headings",
		"web01\nweb02,web03\n":            "2 columns in line 2",
		"Name  State\n----  -----\nweb01": "Export-Csv",
		"web\u201301\ndb-02":              "line 1, which is not a host name",
		"db-02\nweb01 (old)":              "line 2, which is not a host name",

		"VMName,ComputerName\nweb01,hv01\ndb-02,hv01":          `"VMName" and "ComputerName"`,
		"ComputerName,VMName\nhv01,new07\nhv01,new08\nTotal,2": several,
		"Name,Host\nWeb Server 1,hv01\nSQL Server,hv02":        several,
		"Name,Host\njenkins,hv01":                              several,
		"VM,Host\nPayroll,hv01\nWeb shop,hv01":                 several,
		"VM,Host\nnew-vm,hv01":                                 several,
		"VM,Host\nnew07,esx1\nnew08,esx1":                      several,
	} {
		for _, computers := range [][]string{listed, nil} {
			if got, err := hostsIn(text, "", computers); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q with %d computers: got %+v and the error %v, want %q", text, len(computers), got, err, want)
			}
		}
	}

	if got, err := hostsIn("Host,Name\nhv01,web01 (prod)", "", listed); !errors.Is(err, ErrSeveralColumns) {
		t.Errorf("a listed server with a remark: got %+v and the error %v", got, err)
	}
	if _, err := hostsIn("VM,Host\nweb01,hv01", "Name", listed); !strings.Contains(fmt.Sprint(err), `only "VM" and "Host"`) {
		t.Errorf("an unknown column: got %v", err)
	}
}

func TestAPlainListNeedsNoQueryOfSCOM(t *testing.T) {
	table, _ := ReadTable("web01\nzeus\ndb-02")
	if _, err := table.Hosts("", func() []string { panic("SCOM was queried") }); err != nil {
		t.Error(err)
	}
}

func TestAHugeListIsRefusedInLittleMemory(t *testing.T) {
	for _, unit := range []string{"a\n", "a,"} {
		text := strings.Repeat(unit, 1<<20)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := ReadTable(text)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !strings.Contains(fmt.Sprint(err), "1,000 hosts") || allocated > 60<<20 {
			t.Errorf("%q: got %v after %d bytes", unit, err, allocated)
		}
	}
}
