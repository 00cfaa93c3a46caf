package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
	"scomconnector/poller/kit/human"
)

func (s *server) actionPage(w http.ResponseWriter, r *http.Request) {
	action, ok := pageActions[mux.Vars(r)["act"]]
	if !ok {
		s.notFound(w, r)
		return
	}
	s.renderAction(w, r, http.StatusOK, action, urlValues(r), nil)
}

// submitActionForm performs an action from its submitted form.
func (s *server) submitActionForm(w http.ResponseWriter, r *http.Request) {
	action, ok := pageActions[mux.Vars(r)["act"]]
	if !ok {
		writeError(w, errNoRoute)
		return
	}
	form, formErr := readForm(r, append(action.fieldNames(), "code", "token"))
	if formErr == nil && form[previewField] != "" { // it changes nothing, so it needs no one-time code
		s.requireReader(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.renderAction(w, r, http.StatusOK, action, form, nil)
		})).ServeHTTP(w, r)
		return
	}

	if code, outcome := s.performForm(w, r, action, form, formErr); outcome != nil {
		s.renderAction(w, r, code, action, form, outcome)
	}
}

// performForm authorises, performs and audits the order of a submitted form. formErr is the error
// of readForm, which is reported only to an authorised client. If the order fails and the client may
// not read the page, performForm responds with only the error, and the outcome is nil.
func (s *server) performForm(
	w http.ResponseWriter, r *http.Request, action operatorAction, form formValues, formErr error,
) (code int, outcome *page.Outcome) {
	given := form["token"]
	result, err := s.executeWrite(r, credentials{token: given, isForm: true}, action.writeRoute,
		func(r *http.Request, by string) (result writeResult, err error) {
			err = formErr
			if err == nil {
				err = s.codes.redeem(form["code"], action.formID(form), r.RemoteAddr)
			}
			if errors.Is(err, errFormExpired) && action.outlastsCode && r.Header.Get("Origin") != "" && !isCrossOrigin(r) {
				err = nil
			}
			if err == nil {
				result, err = s.perform(r, by, action, form)
			}
			result.auditText = "page: " + cmp.Or(result.auditText, action.describe(form))
			return result, err
		})
	if err == nil {
		return http.StatusOK, &result.outcome
	}
	readErr := s.authorizeReader(r)
	if holder, _ := s.holderOf(r, given); !holder.may(rightRead) && readErr != nil {
		if given == "" && isBrowser(r) { // the logon has ended while the page was open
			s.refuseReader(w, r, readErr)
		} else {
			writeError(w, err)
		}
		return 0, nil
	}

	code, outcome = errorOutcome(err)
	outcome.Next = formHint(err, action.neededRights(), outcome.Next)
	setErrorHeaders(w, code, err)
	return code, outcome
}

// previewField names the button that shows a form again with the entered values, and changes
// nothing.
const previewField = "preview"

// fieldNames returns the fields that the form may have, besides its one-time code and the operator
// token.
func (a operatorAction) fieldNames() []string {
	names := slices.Clone(a.targetFields)
	if a.preview != nil {
		names = append(names, previewField)
	}
	if a.choices != nil {
		for _, c := range a.choices(page.Frame{Zone: time.UTC}, nil) {
			names = append(names, c.Name)
		}
	}
	return names
}

// describe formats the action and its target fields for the audit log.
func (a operatorAction) describe(f formValues) string {
	text := a.title
	for _, name := range a.targetFields {
		text += fmt.Sprintf(" %s=%q", name, human.Clip(f[name], 80))
	}
	return text
}

// formID identifies this action with this target. A one-time code is valid for a single formID.
func (a operatorAction) formID(f formValues) string {
	form := a.title
	for _, name := range a.targetFields {
		form += fmt.Sprintf("\x00%q", f[name])
	}
	return form
}

// formHint replaces a hint that is meant for API clients with one that fits a form.
func formHint(err error, needed rights, hint string) string {
	switch {
	case errors.Is(err, errNoToken) && needed != rightOperate:
		return "log on with your own token"
	case errors.Is(err, errNoToken), errors.Is(err, errWrongToken):
		return "paste the content of the token file, which is named below the field"
	case errors.Is(err, ErrForceRequired):
		return "review the reasons; tick Force to accept them"
	}
	return hint
}

// formAccess returns what the client needs to submit a form that needs these rights.
func (s *server) formAccess(r *http.Request, needed rights) page.Access {
	if needed == rightOperate {
		return page.Access{Barred: s.formDeniedReason(r), AsksToken: s.operatorToken.isConfigured(), TokenFile: s.operatorTokenFile}
	}
	if _, err := s.authorizeWriter(r, credentials{isForm: true}, needed); err != nil {
		return page.Access{LogonURL: logonPath + "?next=" + url.QueryEscape(r.URL.RequestURI())}
	}
	return page.Access{}
}

// addPreview shows in the form what its values select. That can read all open alerts from SCOM, so neither
// a client with only read access nor another site's page in a logged-on browser may cause it.
func (s *server) addPreview(r *http.Request, view *page.Form, preview operatorAction, f formValues) {
	c, err := s.authorizeWriter(r, credentials{isForm: true}, preview.neededRights())
	if err != nil || isCrossOrigin(r) {
		return
	}
	ctx, cancel := context.WithTimeout(withCaller(r.Context(), c), preview.timeout)
	defer cancel()
	result, err := s.perform(r.WithContext(ctx), c.Name, preview, f)
	view.Mute = result.outcome.Mute
	if err != nil {
		view.Mute = &page.MuteForm{PreviewFailure: previewFailure(err)}
	}
}

// renderAction writes an action's page. outcome is nil until the form has been submitted.
func (s *server) renderAction(
	w http.ResponseWriter, r *http.Request, code int, action operatorAction, f formValues, outcome *page.Outcome,
) {
	view := page.Form{
		Frame:   s.lenientFrame(r),
		Title:   action.title,
		Outcome: outcome,
		Hidden:  formValues{},
		Access:  s.formAccess(r, action.neededRights()),
		Path:    r.URL.EscapedPath(),
	}
	for _, name := range action.targetFields {
		view.Hidden[name] = f[name]
	}
	offersForm := outcome == nil || outcome.Refused
	if action.requiredField != nil && offersForm {
		input := action.requiredField(s, f, view.Zone)
		view.Ask = &input
	}

	hasTarget := view.Ask == nil || f[view.Ask.Name] != ""
	if hasTarget && offersForm {
		// The form has the checkboxes that confirm a risk, so their absence must not hide it.
		confirmed := maps.Clone(f)
		confirmed["force"] = "true"
		confirmed["unlocked"] = "true"
		effects, err := s.planOrder(r.Context(), action, confirmed)
		switch {
		case err == nil:
			view.Outlook = effects
			view.Button = action.button
			view.Code = s.codes.issue(action.formID(f), r.RemoteAddr)
			if action.choices != nil {
				view.Choices = action.choices(view.Frame, f)
			}
			view.HasPreview = action.preview != nil
			if view.HasPreview && outcome == nil {
				s.addPreview(r, &view, *action.preview, f)
			}
		case outcome == nil:
			code, view.Outcome = errorOutcome(err)
		}
	}

	html, err := s.pages.Form(view)
	writeFormPage(w, code, html, err)
}

// readForm parses a posted form, and rejects unknown and repeated fields. Along with an error, it
// returns the fields that it could read.
func readForm(r *http.Request, names []string) (formValues, error) {
	form := formValues{}
	media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || media != "application/x-www-form-urlencoded" {
		return form, fmt.Errorf("%w: %q", errMediaType, human.Clip(r.Header.Get("Content-Type"), 40))
	}

	err = r.ParseForm()
	for _, name := range names {
		form[name] = r.PostForm.Get(name)
	}
	form["token"] = strings.TrimSpace(form["token"])
	if err != nil {
		if err := asTooLarge(err); err != nil {
			return form, err
		}
		return form, fmt.Errorf("%w: the form cannot be read: %w", errBadRequest, err)
	}
	return form, checkFields(r.PostForm, names)
}

func checkFields(form url.Values, names []string) error {
	for name, values := range form {
		if !slices.Contains(names, name) {
			return fmt.Errorf("%w: the form has no field %q", errBadRequest, human.Clip(name, 40))
		}
		if len(values) > 1 {
			return fmt.Errorf("%w: the field %q is there %d times", errBadRequest, name, len(values))
		}
		isCheckbox := slices.Contains([]string{"force", "sticky", "unlocked"}, name)
		if _, isValid := checkboxValues[values[0]]; isCheckbox && !isValid {
			return fmt.Errorf("%w: %s must be true or false, not %.40q", errBadRequest, name, values[0])
		}
	}
	return nil
}

var checkboxValues = map[string]bool{"true": true, "on": true, "1": true, "": false, "false": false, "off": false, "0": false}

// isTicked reports whether the named checkbox is ticked. Browsers omit a checkbox that is not.
func (f formValues) isTicked(name string) bool { return checkboxValues[f[name]] }
