package page

// Outcome is the result of a submitted form, or the error for a URL that names something unknown.
type Outcome struct {
	Refused    bool      // the request was rejected
	Away       bool      // the action was attempted, but the server or destination did not accept it
	Warning    string    // set if the action succeeded with a risk, such as that delivery may stop
	Text, Next string    // what happened, and what to do next
	Mute       *MuteForm // the mute that was just added or previewed; otherwise nil
}

// prefixTitle puts the outcome before a page title. A nil outcome leaves the title unchanged.
func (o *Outcome) prefixTitle(title string) string {
	switch {
	case o == nil:
		return title
	case o.Refused:
		return "Refused: " + title
	case o.Away:
		return "Not yet: " + title
	}
	return "Done: " + title
}

// Choice is a form field: a drop-down list, a group of radio buttons, a text field or a checkbox.
type Choice struct {
	Name, Label string
	Options     []string // entries of a drop-down list
	Radios      []Radio  // radio buttons, for options that each need an explanation
	Selected    string   // the initial value
	Hint        string   // explanation below a text field
	MaxLength   int      // limit of a text field, in characters; 0 for other kinds of field
	Required    bool     // the checkbox must be ticked, or the text field filled in
	Multiline   bool     // a text field for a list; it has no MaxLength, at which a browser would cut a pasted list
	IsTime      bool     // a field for a date and a time
	Verbatim    bool     // turns off a phone's autocorrection and capitalisation
}

// Radio is one option of a Choice.
type Radio struct {
	Value, Label, Hint string
}

// Access holds the conditions for submitting a form.
type Access struct {
	Barred    string // why the form would be rejected from the user's address; empty if it would not
	AsksToken bool   // the form needs the operator token
	TokenFile string // the file that holds the token; may be empty
	LogonURL  string // set if the user must log on first
}

// tokenField is the input for the operator token: its HTML id, and the file that holds the token.
type tokenField struct {
	ID, File string
}

// Field returns the token input with the given HTML id, or nil if no token is needed.
func (a Access) Field(id string) *tokenField {
	if !a.AsksToken {
		return nil
	}
	return &tokenField{ID: id, File: a.TokenFile}
}

// Form is the content of the page that confirms one operator action.
type Form struct {
	Frame
	Title      string
	Outcome    *Outcome          // the result of the submitted form, or why the action is impossible; may be nil
	Outlook    []string          // sentences on the action's effects
	Mute       *MuteForm         // the preview of the entered values; may be nil
	HasPreview bool              // the form has a button for that
	Hidden     map[string]string // hidden fields, by name
	Ask        *Choice           // an input that is needed before the action can be previewed
	Choices    []Choice
	Button     string // label of the submit button; if empty, the form is not shown
	Access     Access
	Code       string // one-time code against cross-site requests, which the form sends back
	Path       string // URL path to which the form is submitted
}

// Form renders the page of one operator action.
func (p *Pages) Form(f Form) (string, error) {
	return p.render(f.Frame, layout{Page: "action", Title: f.Outcome.prefixTitle(f.Title), Form: true}, f)
}
