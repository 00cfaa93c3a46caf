// Package doctor checks every hop between SCOM and the destinations from one node's machine. Each
// check reports an observation and, if needed, a remedy. The commands in cmd/cli call it,
// chiefly "doctor". Start with doctor.go.
//
//	report := doctor.Run(ctx, doctor.Options{NodeFile: "/etc/scomconnector/node.json"})
//	report.Print(os.Stdout)
//
// Run changes nothing by default, apart from a temporary file that measures the disk. It logs on to
// each web console once (or not at all while the account's logons are paused), reads, and posts no
// event. Options can request writes: ProbeWriteAlert closes one alert, ProbeEvent posts events that
// are marked as tests, and with Options.Moogsoft such an event is read back and cleared. A check
// that was not tried is reported as such, with the reason, and never as "ok".
//
// preflight.CheckFiles checks the settings files. Consoles, destinations and etcd are tested with
// the same clients that a node uses. Facts about the cluster come from the status of the running
// node. Observing is separate from interpreting: the functions named evaluate... turn observations
// into findings, and do no I/O.
//
// The JSON form of a Report is stable: members may be added, but are never renamed. "result" is one
// of "ok", "warning", "fail" and "not tried".
package doctor
