package wording

// The functions in this file exist for this package's tests. They are not in a test file, because
// those tests import most of the program: a test file inside the package would make Go compile all
// of that a second time.

// Source returns the text of table.txt.
func Source() string { return source }

// ReplaceTable makes the whole process use another table, until restore is called. It is not safe
// for concurrent use.
func ReplaceTable(source string) (restore func()) {
	original := table
	replacement := newParsedTable(source)
	table = func() parsedTable { return replacement }
	return func() { table = original }
}
