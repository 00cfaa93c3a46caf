package api

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

// stateResolved is the lowest resolution state that ends an alert.
const stateResolved = 254

// These patterns match words as normalizeWord returns them. The first two match keys that request a
// state, but not keys such as previousStatus or ticketState, which only describe something.
// openStatePattern matches the names of states in which an alert stays open.
var (
	stateKeyPattern = regexp.MustCompile(`^(new|target|desired|requested|set|to)?(scom|moog|moogsoft)?(alert|event)?` +
		`(state|status|action|operation|command|resolution|transition)(name|text|label|type)?$`)
	resolutionKeyPattern = regexp.MustCompile(
		`^(new|target|desired|requested|set|to)?(scom)?(alert)?res(olution)?state(id|name|code|number|value)?$`)
	openStatePattern = regexp.MustCompile(`^((un|de)?(ack|acked|ac?knowledge?(d|ment)?)|(un|re|de)?assign(ed)?(to.*)?|(work)?inprogress|` +
		`new|active|(re)?open(ed)?|pending|(on)?hold|investigating|escalated?|snoozed?|scheduled|awaiting.*)$`)
)

// checkMeansClose checks a request that lacks the key "detail", which names the action and defaults
// to a close. It rejects the request if an unknown key clearly requests something else. It accepts
// ambiguous requests, because other systems' workflows close an alert by posting their whole copy
// of it, and rarely read the response.
func checkMeansClose(unknown []jsonMember, actions map[string]int) error {
	for _, m := range unknown {
		if m.contradictsClose(actions) {
			return malformed(`without "detail" it would close the alert, but %q is %q: set "detail" to one of %s, or to %s to change fields only`,
				human.Clip(m.name, 40), human.Clip(m.text, 40), strings.Join(slices.Sorted(maps.Keys(actions)), ", "),
				keepStateDetail)
		}
	}
	return nil
}

// contradictsClose reports whether an unknown key appears to request a state that leaves the alert
// open.
func (m jsonMember) contradictsClose(actions map[string]int) bool {
	key := normalizeWord(m.name)
	value := strings.TrimSpace(m.text)
	if value == "" {
		return false
	}

	if key != "retail" && editDistance(key, "detail", "details") <= 1 {
		state, _ := lookupState(actions, value)
		return !strings.EqualFold(value, "Closed") && value != "255" && state != alert.StateClosed
	}

	isMistypedResolution := key != "resolutiondate" && editDistance(key, "resolutionstate") <= 2
	isResolutionKey := resolutionKeyPattern.MatchString(key) || isMistypedResolution
	if !isResolutionKey && !stateKeyPattern.MatchString(key) {
		return false
	}
	if number, err := strconv.ParseFloat(value, 64); err == nil {
		return isResolutionKey && number < stateResolved // other systems count differently: Moogsoft's Closed is status 9
	}
	if state, known := lookupState(actions, value); known {
		closed, _ := lookupState(actions, "Closed") // a site may close with a state of its own
		return state < stateResolved && state != closed
	}
	return openStatePattern.MatchString(normalizeWord(value))
}

// editDistance returns the number of typing errors between word and the nearest of names.
func editDistance(word string, names ...string) int {
	_, n := normalise.NearestName(word, names)
	return n
}

// normalizeWord keeps only letters and digits, in lower case, so that "In Progress" equals
// "IN_PROGRESS".
func normalizeWord(s string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, s)
}
