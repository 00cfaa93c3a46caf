// Package scaffold implements init: it creates a folder for each node of a new cluster, ready to
// copy. cmd/cli calls it, and package install uses its Draft for init --install. Start
// with init.go.
//
// Init writes both settings files with explanatory comments, and prints the steps that are left for
// the operator. It never overwrites a folder, which may hold a cluster's only settings.
package scaffold
