// Package rest implements the REST protocol of SCOM's web console: it builds requests, and parses
// rows, columns, dates, write results and errors. It opens no connections itself. Package scom, its
// subpackages and some packages in cmd use it. Read protocol.go first.
//
// Nothing in it was checked against a live SCOM, and the documentation is thin. So it parses
// leniently: strings, numbers and nulls are interchangeable, and columns may be missing or in any
// order. The assumptions about SCOM are in protocol.go, write.go, column.go and date.go.
//
// SCOM does not sort, page or limit its responses, so RowsReader decodes rows one by one from the
// stream. A response is valid only if its JSON document ends properly, because a truncated response
// looks like a shorter one. A row that cannot be decoded is passed on with its error, so that it
// does not block the other rows.
package rest
