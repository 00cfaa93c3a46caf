package normalise

import (
	"cmp"
	"fmt"

	"github.com/expr-lang/expr/vm"

	"scomconnector/poller/alert"
)

// evaluator holds the VM and the environments for evaluating expressions. Evaluators are pooled,
// and are not safe for concurrent use.
type evaluator struct {
	cfg      *Config
	vm       vm.VM
	omitsID  bool // no expression reads the alert's ID, whose formatting allocates memory
	alertEnv mappingFields
	entryEnv entryMappingFields // used instead of alertEnv for SCOM events
	// filterEnv and mappingEnv point into alertEnv or entryEnv, and are passed to the VM.
	filterEnv, mappingEnv any
	filterFieldNames      []string // of each field of filterEnv; reading the tags for each alert is slow
}

func (l *language) newEvaluator(cfg *Config) *evaluator {
	ev := &evaluator{cfg: cfg}
	ev.vm.MemoryBudget = memoryBudget
	for field := range l.rowType.Fields() {
		ev.filterFieldNames = append(ev.filterFieldNames, field.Tag.Get("expr"))
	}
	ev.filterEnv = &ev.alertEnv.fields
	ev.mappingEnv = &ev.alertEnv
	if l == &scomEventLanguage {
		ev.filterEnv = &ev.entryEnv.entryFields
		ev.mappingEnv = &ev.entryEnv
	}
	return ev
}

// setEvent sets the value that a Mapping reads as "event".
func (ev *evaluator) setEvent(e eventFields) {
	ev.alertEnv.Event = e
	ev.entryEnv.Event = e
}

// loadAlert copies the fields of an alert or a SCOM event into the environment.
func (ev *evaluator) loadAlert(a *alert.Alert, host, group string) {
	if ev.mappingEnv == any(&ev.entryEnv) {
		ev.entryEnv.entryFields = entryFieldsOf(a, host, group)
		return
	}

	custom := &a.CustomFields
	workflow := cmp.Or(a.Workflow, &alert.Workflow{})
	ev.alertEnv.fields = fields{
		Name:            a.Name,
		Description:     a.Description,
		Category:        a.Category,
		Owner:           a.Owner,
		TicketID:        a.TicketID,
		ResolvedBy:      a.ResolvedBy,
		LastModifiedBy:  a.LastModifiedBy,
		ObjectID:        a.ObjectID,
		ObjectName:      a.ObjectName,
		DisplayName:     a.ObjectDisplayName,
		Path:            a.ObjectPath,
		NetbiosComputer: a.NetbiosComputer,
		NetbiosDomain:   a.NetbiosDomain,
		PrincipalName:   a.PrincipalName,
		SiteName:        a.SiteName,
		MonitorName:     a.MonitorName,
		AlertSource:     a.Source,
		CustomField1:    custom[0],
		CustomField2:    custom[1],
		CustomField3:    custom[2],
		CustomField4:    custom[3],
		CustomField5:    custom[4],
		CustomField6:    custom[5],
		CustomField7:    custom[6],
		CustomField8:    custom[7],
		CustomField9:    custom[8],
		CustomField10:   custom[9],
		Host:            host,
		ManagementGroup: group,
		Severity:        a.Severity.String(),
		Priority:        a.Priority.String(),
		ResolutionState: int(a.ResolutionState),
		RepeatCount:     int(a.RepeatCount),
		Closed:          ev.cfg.hasEnded(a),
		IsMonitorAlert:  a.IsMonitorAlert,
		InMaintenance:   a.InMaintenance,
		LastModified:    a.LastModified.UTC(),
		TimeAdded:       a.TimeAdded.UTC(),
		Rule:            workflow.Rule,
		RuleName:        workflow.RuleName,
		ManagementPack:  workflow.ManagementPack,
		TargetClass:     workflow.TargetClass,
		Knowledge:       workflow.Knowledge,
	}
	if !ev.omitsID {
		ev.alertEnv.ID = a.ID.String()
	}
}

func (ev *evaluator) run(x *expression, env any) (any, error) {
	out, err := ev.vm.Run(x.program, env)
	clear(ev.vm.Variables) // they may be large
	return out, err
}

// evalBool evaluates a filter expression.
func (ev *evaluator) evalBool(x *expression) (bool, error) {
	out, err := ev.run(x, ev.filterEnv)
	if err != nil {
		return false, oneLineError(err)
	}
	wanted, ok := out.(bool)
	if !ok {
		return false, fmt.Errorf("gave %s, not true or false", describeValue(out))
	}
	return wanted, nil
}

// evalMapping evaluates the expression of a Mapping entry.
func (ev *evaluator) evalMapping(x *expression) (any, error) {
	out, err := ev.run(x, ev.mappingEnv)
	if err != nil {
		return nil, oneLineError(err)
	}
	if !resultFits(out, ev.mappingEnv) {
		return nil, errMemory
	}
	return out, nil
}
