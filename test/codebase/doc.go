// Package codebase checks the repository itself.
//
// Its tests compare the manual with the program, and enforce the layers of packages, the size of files and the report of CI.
package codebase
