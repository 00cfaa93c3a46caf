// Package logging writes a node's log to the console, a rotating file and the Windows event log.
// cmd/cli opens the log; the setup packages and doctor use its levels and file names.
// Read logging.go first.
//
//	log, err := logging.Open(logging.Config{Level: "INFO", File: "/var/log/scomconnector.log", MaxSizeMB: 50, MaxBackups: 5}, os.Stderr)
//	defer log.Close()
//	log.Logger().Info("node started")
//	err = log.SetLevel("DEBUG") // applies at once to every logger derived from Logger
//
// The levels are those of Moogsoft's connector: OFF FATAL ERROR WARN INFO DEBUG ALL. hclog has no
// FATAL, so that level selects the lines with the key "fatal", which a node writes when it cannot
// continue.
//
// A line that repeats, as for a server that fails every few seconds, is written a few times and
// then only counted. The count is written after one minute, then after two, and so on up to every
// half hour. At DEBUG and ALL, nothing is suppressed. Lines about a change of state, such as a new
// leader or new settings, are exempt; see Milestones.
//
// The lines of an error are joined with "; ", so that its log entry is one line.
//
// The audit logger records the changes that people make, at every level, so that turning the log
// off cannot hide the same person's next action. It writes to the same outputs, except for the
// Windows event log, which is meant for the administrators of the machine.
package logging
