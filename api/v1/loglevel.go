package v1

// LogLevel is a node's log level: OFF, FATAL, ERROR, WARN, INFO, DEBUG or ALL.
type LogLevel struct {
	Level string `json:"level"`
}
