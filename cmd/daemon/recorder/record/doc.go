// Package record keeps what became of each change of an alert, so that people can ask why nobody was woken.
//
// A Record takes entries without waiting for anything: Note appends to a queue in memory, and one
// goroutine writes that to disk each second. Delivery never depends on it. What cannot be written is
// dropped, and Fault says since when.
//
// Each node writes what it did itself, and keeps copies of what the others did (see Since and Take). So there
// is one history for each node, in files of its own. Blocks of 4,096 entries follow each other in segments,
// which are deleted as a whole, the oldest first. What is not a full block yet is in a tail file, in small
// pieces. Each entry has a number that grows by one, and jumps after a restart. It decides what is a repetition
// after a crash, and what a copy lacks.
//
// A block has its texts apart from the rest: a search for a part of a name looks at these first and decodes
// the block only if they match. The ids are not compressed, for the search by id.
package record
