// Package scaffold makes the folders that a new cluster starts from: one for each node, ready to copy.
//
// It writes both settings files with a comment for each key, and prints what is left for a person
// to do. It never overwrites a folder, which may hold a cluster's only settings.
package scaffold
