// Package record stores what happened to each change of an alert, so that an operator can find out
// why nobody was paged. Package trace writes and searches it, and package explain words the
// results. Start with record.go.
//
// Writing never blocks: Append adds to a queue in memory, and one goroutine writes the queue to
// disk each second. Delivery does not depend on the record. Entries that cannot be written are
// eventually dropped, and Fault reports since when writing fails.
//
// Each node writes its own entries, and keeps copies of the other nodes' entries (see Export and
// Import). So there is one log for each node, in files of its own. A log consists of segment
// files, which hold blocks of about 4,096 entries and are deleted whole, oldest first. Entries that
// do not fill a block yet are in a tail file, in small blocks. Entries are numbered consecutively,
// with a jump after a restart. The numbers reveal duplicates after a crash, and the entries that a
// log lacks.
//
// A block stores its texts separately, so a search for part of a name decodes the rest only if a
// text matches. The alert IDs are not compressed, which speeds up a search by ID.
package record
