// Package importer converts the files of Moogsoft's own SCOM connector: its settings, its position
// in SCOM and its log levels. The command line and package scaffold (init --import) call it. Start
// with import.go.
package importer
