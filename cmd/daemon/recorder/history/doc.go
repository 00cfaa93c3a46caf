// Package history keeps how each minute went: whether alerts were delivered, how many, how late, and who led.
//
// A Book has a ring of 32 days in one file for this node, and one with a copy for each other node. Count and See only
// change numbers in memory; one goroutine writes them, so a slow or full disk delays nothing. A row has a checksum of its own: a
// damaged place costs its minutes. The present minute is written every ten seconds, which is what a crash may cost.
//
// Each node says what it did itself and what it knew. Minutes makes one history of that: numbers are added up, and how it
// was is the word of the node that led, or else of one that knew a leader.
package history
