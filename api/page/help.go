package page

import (
	"cmp"
	"html/template"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// Help renders the Help page, which has the explanation and the action for each cause.
func (p *Pages) Help(f Frame) (string, error) {
	return p.render(f, layout{Page: "help", Title: "Help"}, helpView{Frame: f, Groups: helpGroups(HasLAM(f.Status))})
}

// helpView is the data for help.html.
type helpView struct {
	Frame
	Groups []helpGroup
}

// helpGroup is one section of the Help page.
type helpGroup struct {
	Title, Anchor string
	Topics        []helpTopic
}

// helpTopic holds the causes of a group that have the same headline.
type helpTopic struct {
	Headline string
	Causes   []helpCause
}

// helpCause is one row of package wording's table of faults and their messages. A text is empty if
// the row does not define it. NonLAMAction is the action for destinations other than Moogsoft's (a
// LAM), if that differs from Action.
type helpCause struct {
	Anchor                            string
	Explanation, Action, NonLAMAction template.HTML
}

// helpGroups returns the causes in the order of the wording table. If hasLAM is false, causes and
// actions that apply only to Moogsoft are left out.
func helpGroups(hasLAM bool) []helpGroup {
	var groups []helpGroup
	for _, row := range wording.Rows() {
		onlyLAM := row.Name == string(alert.CauseSpareEndpointDown) || row.Name == string(alert.CauseEndpointUnusable)
		isPhrase := row.Headline.Template == nil
		isIrrelevant := onlyLAM && !hasLAM
		if isPhrase || isIrrelevant {
			continue
		}

		if len(groups) == 0 || groups[len(groups)-1].Title != row.Group {
			groups = append(groups, helpGroup{Title: row.Group, Anchor: "g-" + wording.Anchor(row.Group)})
		}
		group := &groups[len(groups)-1]
		headline := row.Headline.WithPlaceholders()
		i := slices.IndexFunc(group.Topics, func(t helpTopic) bool { return t.Headline == headline })
		if i < 0 {
			i = len(group.Topics)
			group.Topics = append(group.Topics, helpTopic{Headline: headline})
		}

		cause := helpCause{
			Anchor:      wording.Anchor(row.Name),
			Explanation: helpHTML(row.Explanation),
			Action:      cmp.Or(helpHTML(row.Help), helpHTML(row.Action)),
		}
		if nonLAMAction := helpHTML(row.NonLAMAction); !hasLAM {
			cause.Action = cmp.Or(nonLAMAction, cause.Action)
		} else if nonLAMAction != cause.Action {
			cause.NonLAMAction = nonLAMAction
		}
		group.Topics[i].Causes = append(group.Topics[i].Causes, cause)
	}
	return groups
}

// helpHTML formats a text of the wording table as a sentence, with its placeholders marked up.
func helpHTML(t wording.Text) template.HTML {
	text := t.WithPlaceholders()
	if text == "" {
		return ""
	}
	if first := text[0]; first >= 'a' && first <= 'z' && !strings.HasPrefix(text, "etcd") &&
		!strings.HasPrefix(text, "scomconnector") {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	// An unnamed placeholder is a plain ellipsis.
	text = strings.NewReplacer("‹…›.", "…", "‹…›", "…").Replace(human.Sentence(text))
	// markUpCode has escaped the text.
	return template.HTML(wording.Placeholder.ReplaceAllString(string(markUpCode(text)), "<var>$1</var>"))
}
