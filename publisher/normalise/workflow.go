package normalise

import (
	"errors"
	"slices"

	"github.com/expr-lang/expr/ast"

	"scomconnector/poller/alert"
)

// workflowFields are the fields of an alert's workflow, which is the rule or monitor that raised
// it. They are not in SCOM's row, and must be looked up. Until then they are empty in a Mapping,
// and undecided in a Filter.
var workflowFields = map[string]alert.WorkflowNeed{
	"rule":           alert.NeedRule,
	"ruleName":       alert.NeedRule,
	"managementPack": alert.NeedRule,
	"targetClass":    alert.NeedRule,
	"knowledge":      alert.NeedKnowledge,
}

// workflowNeed returns the look-up that the expression's fields require.
func (x *expression) workflowNeed() (need alert.WorkflowNeed) {
	for _, field := range x.uses {
		need = max(need, workflowFields[field])
	}
	return need
}

// Needs returns the workflow look-ups that the filters and the Mapping require.
func (n *Normaliser) Needs() alert.WorkflowNeeds { return n.needs }

var errWorkflowFieldInKey = errors.New("identifies the alert at the destination, so it cannot use rule, ruleName, managementPack, targetClass or knowledge: " +
	"a close does not wait for them to be read, and would miss its alert")

// workflowKeyFaults returns a fault for each key field in Mapping that uses one of workflowFields.
func workflowKeyFaults(shape *Shape, closes CloseConfig, mapping []mappingEntry) (faults []error) {
	if closes.NoCloses {
		return nil
	}

	hasID := slices.ContainsFunc(mapping, mappingEntry.usesID)
	for _, m := range mapping {
		var isKey bool
		switch {
		case len(closes.KeyFields) > 0:
			isKey = slices.Contains(closes.KeyFields, m.field)
		case shape == ListedShape:
			// A name such as team_id is only a reference if another field has the alert's id.
			isReference := hasID && !m.usesID()
			isIDKey := idNamePattern.MatchString(m.field) && !isReference
			isKey = keyNamePattern.MatchString(m.field) || isIDKey
		default:
			isIdentityField := shape.IsIdentityField != nil && shape.IsIdentityField(m.field)
			isKey = m.isKeyText() || isIdentityField
		}
		if isKey && m.expr.workflowNeed() != alert.NeedNothing {
			faults = append(faults, &Fault{Key: "Mapping." + m.field, Err: errWorkflowFieldInKey})
		}
	}
	return faults
}

// renameVariable appends "$" to a variable that has the name of one of workflowFields. expr does
// not let a variable hide a field, but "let rule = ..." was valid before these fields existed, and
// must stay valid.
func renameVariable(node *ast.Node) {
	let, is := (*node).(*ast.VariableDeclaratorNode)
	if !is || workflowFields[let.Name] == alert.NeedNothing {
		return
	}
	walk(&let.Expr, func(inner *ast.Node) {
		if use, is := (*inner).(*ast.IdentifierNode); is && use.Value == let.Name {
			use.Value += "$"
		}
	})
	let.Name += "$"
}
