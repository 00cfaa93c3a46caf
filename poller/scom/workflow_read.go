package scom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// maxLookUpResponse limits the size of a response about a rule. The largest response includes an
// alert's whole history.
const maxLookUpResponse = 32 << 20

var (
	errNoObject  = errors.New("SCOM has no such object")
	errAlertGone = errors.New("the alert was deleted during its look-up")
)

// ruleReader sends the requests about the SCOM rules and monitors that raise alerts. Its errors
// never cause a renewal of the session; that is left to the polls. Its errors are a *rest.Failure,
// or the error of ctx.
type ruleReader struct {
	console *console
	session *session
}

// fetchRuleID returns the ID of an alert's rule. It is zero if SCOM has no such alert, or names no
// rule for it.
func (r ruleReader) fetchRuleID(ctx context.Context, a alert.WorkflowRef) (alert.ID, error) {
	// Prefer the path for an alert's details, whose response omits the alert's history. But
	// according to Microsoft's documentation, that response names only a rule, and not a monitor.
	path := rest.PathAlertInformation
	if r.session.sdkVersion != "" || !a.IsMonitorAlert && r.session.knownFeatures("").AlertDetails == Supported {
		path = rest.PathAlertDetails
	}
	rule, err := fetchAndParse(ctx, r, requestByID(path, a.ID), rest.ParseRuleID)
	if rest.IsRejected(err) && errors.Is(r.checkAlertExists(ctx, a.ID), errAlertGone) {
		return alert.ID{}, nil
	}
	return rule, err
}

// fetchWorkflow reads a rule or monitor, without its knowledge article (SCOM's help text). It tries
// the paths for both, because isMonitor may be wrong: rows may lack the column from which it comes.
func (r ruleReader) fetchWorkflow(ctx context.Context, rule alert.ID, isMonitor bool) (alert.Workflow, error) {
	likely := rest.PathRule
	other := rest.PathMonitor
	parse := rest.ParseWorkflow
	if r.session.sdkVersion != "" {
		likely = rest.PathSDKRule
		other = rest.PathSDKMonitor
		parse = rest.ParseSDKWorkflow
	}
	if isMonitor {
		likely, other = other, likely
	}
	w, err := fetchAndParse(ctx, r, requestByID(likely, rule), parse)
	if errors.Is(err, errNoObject) {
		return fetchAndParse(ctx, r, requestByID(other, rule), parse)
	}
	return w, err
}

// fetchArticle reads a rule's knowledge article. For a web console, Microsoft documents only a
// request by the ID of one of the rule's alerts.
func (r ruleReader) fetchArticle(ctx context.Context, rule, alertID alert.ID) (string, error) {
	req := requestByID(rest.PathKnowledge, alertID)
	if r.session.sdkVersion != "" {
		req = requestByID(rest.PathSDKKnowledge, rule)
	}
	language := cmp.Or(r.console.client.cfg.SDKLanguage, rest.DefaultLanguage)
	text, err := fetchAndParse(ctx, r, req, func(body []byte) (string, error) {
		return rest.ParseKnowledge(body, language)
	})
	if !rest.IsRejected(err) {
		return text, err
	}
	if missing := r.checkAlertExists(ctx, alertID); missing != nil || errors.Is(err, errNoObject) {
		return "", missing
	}
	return "", err
}

// checkAlertExists returns nil if SCOM has the alert. The HTTP status for an unknown alert is
// undocumented, so only a query can tell.
func (r ruleReader) checkAlertExists(ctx context.Context, id alert.ID) error {
	returned, err := r.queryIDs(ctx, rest.IDCriteria([]alert.ID{id}, ""))
	if err == nil && !returned[id] {
		return rest.Failf(alert.CauseBadResponse, "%w", errAlertGone)
	}
	return err
}

// queryIDs returns the IDs of the alerts that meet the criteria.
func (r ruleReader) queryIDs(ctx context.Context, criteria string) (map[alert.ID]bool, error) {
	body, err := rest.AlertRequest(criteria, "", []string{"id"})
	if err != nil {
		return nil, rest.Failf(alert.CauseQueryRejected, "compose the query: %w", err)
	}
	return fetchAndParse(ctx, r, request{method: http.MethodPost, path: rest.PathAlerts, body: body}, rest.ParseIDs)
}

func requestByID(path string, id alert.ID) request {
	return request{method: http.MethodGet, path: path + "/" + id.String()}
}

// fetchAndParse sends req in r's session, and parses a successful response with parse. The error
// wraps errNoObject if SCOM lacks the requested object.
func fetchAndParse[T any](ctx context.Context, r ruleReader, req request, parse func([]byte) (T, error)) (result T, err error) {
	req.session = r.session
	req.repeatable = true
	req.maxBytes = maxLookUpResponse
	resp, err := r.console.fetch(ctx, req)
	if err != nil {
		return result, err
	}
	f := statusFailure(resp)
	f.Rejected = resp.status <= http.StatusInternalServerError
	switch {
	case rest.NoSuchObject(req.path, resp.status, resp.body):
		f.Err = fmt.Errorf("%w: %s", errNoObject, resp.errorText)
	case len(resp.body) == maxLookUpResponse:
		f.Cause = alert.CauseBadResponse
		f.Brief = ""
		f.Err = fmt.Errorf("the response is larger than %d MB", maxLookUpResponse>>20)
	case resp.status == http.StatusOK && resp.errorText == "":
		result, f.Err = parse(resp.body)
		if f.Err == nil {
			return result, nil
		}
		f.Cause = alert.CauseBadResponse
		f.Brief = ""
	}
	f.Err = fmt.Errorf("%s: %w", req.path, f.Err)
	return result, f
}
