package site

import (
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
)

// Fault is a recurring problem on one of the site's servers, with the alert that SCOM raises for
// it.
type Fault struct {
	server string // the server's full name
	rule   scomtest.Rule
	alert  scomtest.Alert
}

// These faults are the examples that the demo's output refers to.
var (
	SalesOffline = offlineDatabase("sql07", "Sales")
	DiskLow      = lowDiskSpace("web03", "D:", scomtest.Warning, 9)
	BackupFailed = failedBackup("app12")
)

// InitialFaults are the faults that the demo begins with. There are five, because a chat shows at
// most five alerts in detail.
var InitialFaults = []Fault{DiskLow, stoppedService("print01", "Print Spooler"), deadServer("file02"),
	offlineDatabase("sql07", "HR"), SalesOffline}

// allFaults lists the site's faults, in the order in which they are first raised.
var allFaults = slices.Concat(InitialFaults, []Fault{
	BackupFailed,
	lowDiskSpace("sql07", "L:", scomtest.Error, 2),
	stoppedService("web03", "World Wide Web Publishing Service"),
	lowDiskSpace("file02", "E:", scomtest.Warning, 8),
	failedBackup("sql08"),
	deadServer("app14"),
	offlineDatabase("sql08", "Orders"),
	stoppedService("dc01", "DNS Server"),
	lowDiskSpace("dc01", "C:", scomtest.Warning, 7),
})

// branchServers is more than twice the default of SummariseAfter, so that the summary is the larger part.
const branchServers = 25

// stormFaults returns one fault for each server of a branch office whose switch has failed.
func stormFaults(fault func(host string) Fault) (faults []Fault) {
	for i := range branchServers {
		faults = append(faults, fault(fmt.Sprintf("branch%02d", i+1)))
	}
	return faults
}

// Servers returns the full names of the site's servers, sorted.
func Servers() []string {
	names := lists.Map(slices.Concat(allFaults, stormFaults(deadServer)), func(f Fault) string { return f.server })
	slices.Sort(names)
	return slices.Compact(names)
}

func lowDiskSpace(host, drive string, severity, percentFree int) Fault {
	f := newFault(host, drive, newMonitor("Disk space is low", "Logical Disk", "Delete old files, or extend the disk."))
	f.alert.Category = "PerformanceHealth"
	f.alert.Severity = severity
	f.alert.Description = fmt.Sprintf("Only %d %% of disk %s is free.", percentFree, drive)
	return f
}

func offlineDatabase(host, name string) Fault {
	f := newFault(host,
		name, newMonitor("Database is offline", "SQL Server Database", "Read the error log of the instance."))
	f.alert.ObjectPath += ";MSSQLSERVER"
	f.alert.Description = "The database does not accept connections. Its recovery is pending."
	return f
}

func stoppedService(host, name string) Fault {
	f := newFault(host, name, newMonitor("Service has stopped", "Windows Service", "Start the service."))
	f.alert.Description = "The service should start automatically, but is not running."
	return f
}

// deadServer returns the fault of an unreachable server. SCOM's agent watcher raises its alert,
// which therefore names no computer.
func deadServer(host string) Fault {
	f := newFault(host, fullName(host),
		newMonitor("Failed to Connect to Computer", "Health Service Watcher", "Check power and network."))
	f.alert.ObjectPath = alert.WatchersPath
	f.alert.PrincipalName = ""
	f.alert.Description = "The server sends no heartbeat, and does not answer a ping."
	return f
}

// silentAgent returns the fault that SCOM reports first when a server dies.
func silentAgent(host string) Fault {
	f := deadServer(host)
	f.rule = newMonitor("Health Service Heartbeat Failure", "Health Service Watcher", "Check the server and its agent.")
	f.alert.Name = "" // the monitor names it
	f.alert = f.rule.Alert(f.alert)
	f.alert.Description = "The agent has stopped sending heartbeats."
	return f
}

func failedBackup(host string) Fault {
	f := newFault(host, fullName(host),
		newRule("Backup job failed", "Windows Computer", "Read the log of the job, and run it again."))
	f.alert.Category = "Alert"
	f.alert.ObjectPath = ""
	f.alert.Description = "The nightly job could not reach its storage."
	return f
}

// newFault returns a fault of an object on the host, whose alert has the severity Error.
func newFault(host, object string, r scomtest.Rule) Fault {
	server := fullName(host)
	return Fault{server: server, rule: r, alert: r.Alert(scomtest.Alert{
		Category: "AvailabilityHealth", Severity: scomtest.Error, Priority: 1, Unhealthy: r.Monitor, PrincipalName: server,
		ObjectID: scomtest.GroupID(server + ";" + object), ObjectName: object, ObjectDisplayName: object, ObjectPath: server,
	})}
}

func fullName(host string) string { return host + ".contoso.com" }

func newRule(name, target, advice string) scomtest.Rule {
	return scomtest.Rule{
		Name:        "Contoso.Demo." + strings.ReplaceAll(name, " ", ""),
		DisplayName: name,
		Pack:        "Contoso.Demo",
		Target:      target,
		Unsealed:    true,
		Articles:    []scomtest.Article{{Company: true, HTML: "<p>" + advice + "</p>"}},
	}
}

func newMonitor(name, target, advice string) scomtest.Rule {
	r := newRule(name, target, advice)
	r.Monitor = true
	return r
}

// Titles returns the name, host, object and severity of each everyday fault.
func Titles() []alert.Facts {
	return lists.Map(allFaults, func(f Fault) alert.Facts {
		facts := alert.Facts{Name: f.alert.Name, Host: f.server, Object: f.alert.ObjectName, Severity: alert.Error}
		if f.alert.Severity == scomtest.Warning {
			facts.Severity = alert.Warning
		}
		if facts.Object == facts.Host {
			facts.Object = ""
		}
		return facts
	})
}
