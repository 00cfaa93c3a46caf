package doctor

import (
	"context"
	"fmt"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
	"scomconnector/publisher/normalise"
)

// checkRule looks up the fields of the rule or monitor that raised an alert. An error is a failure
// only if a Filter or Mapping needs the missing fields.
func (p *reportPart) checkRule(ctx context.Context, client *scom.Client, consoleIndex int, ref alert.WorkflowRef) {
	p.reportProgress("rule")
	start := time.Now()
	workflow, err := client.WorkflowAt(ctx, consoleIndex, ref)
	observed := "the rule of alert " + ref.ID.String()
	missing := alert.NeedRule
	if workflow != nil {
		observed = fmt.Sprintf("alert %s has rule %q, ruleName %q, managementPack %q, targetClass %q; knowledge",
			ref.ID, workflow.Rule, workflow.RuleName, workflow.ManagementPack, workflow.TargetClass)
		missing = alert.NeedKnowledge
	}

	var f finding
	switch needed := p.run.workflowNeed(); {
	case err != nil && needed < missing:
		f = notTried("%s cannot be read, and no Filter or Mapping needs it: %s", observed, errorText(err))
	case err != nil:
		f = failed(observed+" cannot be read: "+errorText(err),
			"correct this, use another connection method, or remove the fields from Filter and Mapping")
	case workflow.RuleName == "" && needed != alert.NeedNothing:
		f = warned("SCOM has no rule or monitor for alert "+ref.ID.String()+", so its fields are empty",
			"run doctor again when SCOM has a newer alert")
	case p.run.opt.capture != nil: // a bundle leaves the site, and knowledge articles may be confidential
		f = passed("%s of %d bytes", observed, len(workflow.Knowledge))
	default:
		f = passed("%s %q", observed, human.Clip(workflow.Knowledge, 80))
	}
	p.addTimed("rule", f, start)
}

// workflowNeed returns the most extensive look-up that any destination's expressions require.
func (run *checkRun) workflowNeed() (need alert.WorkflowNeed) {
	for _, pipeline := range run.cluster.Pipelines() {
		cfg := normalise.Config{
			ForSCOMEvents: pipeline.Stream == settings.StreamEvents,
			Filter:        pipeline.Filter,
			GlobalFilter:  pipeline.GlobalFilter,
			Mapping:       pipeline.Mapping,
			Shape:         pipeline.Shape(),
			Closes:        pipeline.Closing(),
		}
		if n, err := normalise.Compile(cfg); err == nil { // the check of the settings reports any error
			need = max(need, n.Needs().Max())
		}
	}
	return need
}
