package daemon

import (
	"cmp"
	"path/filepath"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/daemon/alarm"
	"scomconnector/cmd/settings"
)

func (n *node) alarmSenderConfig() alarm.SenderConfig {
	return alarm.SenderConfig{
		Node:    n.opts.Node,
		File:    n.dataFile,
		Dial:    n.opts.Dial,
		Lockout: n.opts.lockout,
		Metrics: n.publisherMetrics,
		Journal: n.journal,
		Log:     n.log,
	}
}

// dataFile returns a file in DataDir, or one that keeps nothing if the node has no DataDir.
func (n *node) dataFile(name string) datadir.JSONFile {
	if n.opts.Memory != nil || n.opts.Node.DataDir == "" {
		return ""
	}
	return datadir.JSONFile(filepath.Join(n.opts.Node.DataDir, name))
}

// lastKnownSettings returns the settings in use, or those on disk while a restarted node's state is
// older.
func (n *node) lastKnownSettings() alarm.Settings {
	saved := n.settingsFile.lastKnown()
	if version := n.state.ConfigVersionNumber(); version == 0 || version < saved.Version {
		return n.settingsOnDisk()
	}
	cfg, err := n.settings.Get()
	if err != nil {
		return alarm.Settings{}
	}
	return alarm.Settings{Cluster: cfg, ManagementGroup: cmp.Or(n.state.ManagementGroup(), saved.ManagementGroup)}
}

// settingsOnDisk returns the copy of the settings in DataDir. Before the cluster has settings, it
// returns those of the local file.
func (n *node) settingsOnDisk() alarm.Settings {
	saved := n.settingsFile.lastKnown()
	if saved.Version == 0 {
		saved.Text = n.opts.ClusterText
	}
	cfg, faults := settings.ParseCluster(settings.InUseName, saved.Text, settings.Options{Dir: n.opts.Node.Dir})
	if len(faults) > 0 {
		return alarm.Settings{}
	}
	return alarm.Settings{Cluster: cfg, ManagementGroup: saved.ManagementGroup}
}
