package alert

// Workflow is the rule or monitor that raised an alert. Alerts share it, so it is never changed. What SCOM lacks is empty.
type Workflow struct {
	Rule           string // display name
	RuleName       string // internal name
	ManagementPack string // internal name
	TargetClass    string // display name
	Knowledge      string // plain text
}

// WorkflowRef is what the look-up of an alert's Workflow needs.
type WorkflowRef struct {
	ID             ID
	Name           string
	IsMonitorAlert bool
}

// WorkflowRef refers to the alert without keeping its long texts.
func (a *Alert) WorkflowRef() WorkflowRef {
	return WorkflowRef{ID: a.ID, Name: a.Name, IsMonitorAlert: a.IsMonitorAlert}
}
