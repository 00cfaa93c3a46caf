// Package azure sends events to Azure Monitor Logs, where each becomes a row of a table.
// cmd/settings uses its Config and Shape for a destination of this type. Start with azure.go.
//
// A row goes to a data collection rule, which selects the table and the columns. Azure confirms
// receipt but not storage, so a wrong table or column loses rows silently. Azure cannot reject
// duplicates either, so each row has the columns with which a query can remove them. For an alert,
// these are AlertId, LastModified and ResolutionState.
//
// Tokens come from Microsoft's azidentity, which supports every source of a machine's identity.
// Microsoft's azlogs is not used, because it neither splits batches nor reports what was rejected,
// and it retries requests that may have been stored. Package publisher handles all of that for
// every destination.
package azure
