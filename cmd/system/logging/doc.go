// Package logging is a node's log: what is written, in which form, and where it goes.
//
//	j, err := logging.Open(logging.Config{Level: "INFO", File: "/var/log/scomconnector.log", MaxSizeMB: 50, MaxBackups: 5}, os.Stderr)
//	defer j.Close()
//	j.Logger().Info("node started")
//	err = j.SetLevel("DEBUG") // at once, for every logger that was made of Logger
//
// The levels are the words that operators know from the original: OFF FATAL ERROR WARN INFO DEBUG ALL. hclog has no FATAL; here
// these are the lines with the key "fatal", the last ones of a node that cannot go on.
//
// A line that repeats (a console that comes and goes every few seconds) is written a few times. Then it is only counted, and one
// line says how often it came: after a minute, after two, and so on, at last every half hour. From DEBUG on everything is
// written. Lines about a change of state, such as who leads or which settings are in use, are always written at once: see
// Milestones.
//
// Each event is one line: the parts of an error are joined with "; ".
//
// Audit has what people change, at any level: turning the log off must not hide what the same person does next. It writes to the
// same places, except Windows' event log, which is for those who look after machines.
package logging
