// Package trace records what happened to each alert, and the state of delivery in each minute.
// Package daemon creates a Recorder and a Tracer on every node, and package delivery connects its
// pipelines to the Recorder. Start with recorder.go.
//
// Each pipeline writes through a PipelineRecorder. The Recorder stores the data with the packages
// record, journal and history, and copies the other nodes' data, so that it can still be searched
// when a node is lost. The Tracer serves searches. It adds the changes that are queued on any node,
// and uses package explain to word the result.
package trace
