// Package bench measures real processes from end to end.
//
// `make figures` runs the benchmarks for docs/performance.md, and `make bench` compares this tree with the last release and with Benthos.
// A benchmark of a single package belongs in that package.
package bench
