package settings

import (
	"fmt"

	"scomconnector/poller/kit/human"
)

// CheckText checks a SCOMConnectorConfig.json on a machine that is no node, such as a build server.
// It reads none of the secrets and certificates that the file names.
func CheckText(file string) Report {
	report := Report{Subject: "only the text of " + file + ", without its secrets, certificates and servers"}
	text, faults := ReadFile(file)
	if len(faults) > 0 {
		report.Add(faults, nil)
		return report
	}

	// The nodes may run on Windows, which accepts every key that another system accepts.
	cfg, faults := ParseCluster(file, WithDummySecrets(AsUTF8(text)), Options{GOOS: "windows"})
	for i := range cfg.Warnings {
		if cfg.Warnings[i].IsAboutMask() { // config apply restores what config show has hidden
			cfg.Warnings[i].invalid = false
		}
	}
	report.Add(faults, cfg.Warnings)
	if len(faults) == 0 {
		report.Cluster = cfg
		c := &Checker{report: &report, file: file, lineOfKey: lineFinder(cfg.Text, new(Cluster).table())}
		c.checkClusterText(cfg)
	}
	SortByLine(report.Faults)
	SortByLine(report.Warnings)
	return report
}

// checkClusterText makes the checks that need only the text, but that must not keep a node from
// starting or stay in its status.
func (c *Checker) checkClusterText(cfg *Cluster) {
	c.AddNote("%s: %s, %s", ClusterFileName,
		human.Count(len(cfg.ScomServers), "SCOM server", "SCOM servers"),
		human.Count(len(cfg.AllDestinations()), "destination", "destinations"))
	if !cfg.HasDestination() && len(cfg.ScomServers) > 0 { // a file that is not JSON has neither
		c.Warn("Destinations", NoDestinationWarning)
	}
	c.warnOfNoAlarms(cfg)

	for _, scom := range cfg.ScomServers {
		if scom.UserId == Placeholder {
			c.AddFault(fmt.Sprintf("ScomServers[%d].UserId", scom.index),
				"still says %s: name the account that reads alerts", Placeholder)
		}
	}
}
