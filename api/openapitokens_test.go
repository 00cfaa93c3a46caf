package api

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// describedTokens returns the security schemes that openapi.yaml gives each route. It reads the lines itself, since readYAML skips lists.
func describedTokens(t *testing.T) map[served][]string {
	t.Helper()
	text, err := os.ReadFile("openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	paths, _, _ := strings.Cut(strings.ReplaceAll(string(text), "\r\n", "\n"), "\ncomponents:")
	pathLine, methodLine := regexp.MustCompile(`^  (/\S*):$`), regexp.MustCompile(`^    (get|put|post|delete):$`)
	schemeLine := regexp.MustCompile(`^        - (\w+): \[\]$`)
	schemes := map[served][]string{}
	var route served
	for line := range strings.SplitSeq(paths, "\n") {
		if m := pathLine.FindStringSubmatch(line); m != nil {
			route.path = variable.ReplaceAllString(strings.ReplaceAll(m[1], "{act}", "try"), "x")
		}
		if m := methodLine.FindStringSubmatch(line); m != nil {
			route.method = strings.ToUpper(m[1])
			schemes[route] = []string{"readToken"}
		}
		if strings.HasPrefix(line, "      security:") {
			schemes[route] = nil
		}
		if m := schemeLine.FindStringSubmatch(line); m != nil {
			schemes[route] = append(schemes[route], m[1])
		}
		if line == "                token:" { // a form's field, for which OpenAPI has no scheme
			schemes[route] = []string{"operatorToken"}
		}
	}
	return schemes
}

// openapi.yaml is the only list of who may use which route, so each route must accept the tokens that it names, and no others.
func TestOpenAPINamesTheTokenOfEveryRoute(t *testing.T) {
	routes := describedTokens(t)
	if len(routes) < 40 {
		t.Fatalf("only %d routes found", len(routes))
	}
	for route, schemes := range routes {
		if slices.Contains(schemes, "readToken") {
			schemes = append(schemes, "operatorToken", "muteToken")
		}
		// Each token is its scheme's name.
		for _, given := range []string{"unknown", "readToken", "operatorToken", "callbackToken", "muteToken"} {
			n := &node{status: healthy(), operators: "operatorToken", callers: "callbackToken", muters: "muteToken"}
			w := route.ask(n.handler("readToken"), header("Authorization", "Bearer "+given), route.formWith(given))
			got := w.Code != http.StatusUnauthorized && !strings.Contains(w.Body.String(), errMuteTokenOnly.Error())
			want := len(schemes) == 0 || slices.Contains(schemes, given)
			if got != want {
				t.Errorf("%s %s responds with %d to the token %s; openapi.yaml names %q", route.method, route.path, w.Code, given, schemes)
			}
		}
	}
}
