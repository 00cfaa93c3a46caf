// Package importer takes over from Moogsoft's own connector:
// its settings, its position in SCOM and its log levels.
package importer
