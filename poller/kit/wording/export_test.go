package wording

import "testing"

// Source is the table as it is embedded.
func Source() string { return source }

// Use replaces the table until the test ends.
func Use(t *testing.T, source string) {
	original, rows := table, parse(source)
	table = func() []Row { return rows }
	t.Cleanup(func() { table = original })
}

// Fields are the texts of a row by their names in the table.
func (r Row) Fields() map[string]*Text { return r.fields() }
