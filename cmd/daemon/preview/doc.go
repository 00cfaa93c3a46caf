// Package preview predicts what settings would do with SCOM's alerts, without sending anything. The
// command line and the package operator use it. Start with dryrun.go.
//
// A DryRun reads SCOM, and passes the alerts to the other types. A Trial compares one destination's
// proposed settings with its current settings, and an Example renders a sample message. A Comparison
// compares with the alerts that another connector has sent to Moogsoft. A NoiseCounter finds frequent
// alerts that settings could remove.
package preview
