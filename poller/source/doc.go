// Package source holds the layers between SCOM's client and a pipeline. Each is a mirror.Source
// that wraps another. Hosts finds an alert's server. LimitToGroups reads only some of SCOM's groups,
// and DeadServers adds the alerts of their servers that have stopped responding.
package source
