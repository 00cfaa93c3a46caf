// Package codebase holds tests of the repository itself.
//
// They compare the manual with the program, enforce the layering of packages and the size limit of
// files, and check CI's report.
package codebase
