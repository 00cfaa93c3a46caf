package scaffold

import (
	"cmp"
	"slices"
	"strings"
)

// answerCheck validates the answer to a prompt. It returns advice on what to type instead, or "" if
// the answer is valid.
type answerCheck func(answer string) (advice string)

// acceptsOptions reports whether init accepts o, with dummy values for the required options that o
// lacks. It runs init's own validation, so that a prompt rejects a value that the check after all
// prompts would reject.
func acceptsOptions(o Options) bool {
	o.Primary = cmp.Or(o.Primary, "primary")
	o.Out = "out"
	if len(o.Scom) == 0 {
		o.Scom = []string{"scom"}
	}

	p, err := newPlan(o)
	if err != nil {
		return false
	}
	_, err = p.nodeText(&p.Machines[0])
	return err == nil
}

func checkHost(answer string) string {
	if !acceptsOptions(Options{Primary: answer}) {
		return "Type only the name or the IP address, without port."
	}
	return ""
}

func checkPartner(answer string) string {
	if slices.Contains([]string{"n", "no", "none", "-"}, strings.ToLower(answer)) {
		return "If there is none, press only Enter."
	}
	return checkHost(answer)
}

func checkConsoles(answer string) string {
	if all := splitList(answer); len(all) == 0 || !acceptsOptions(Options{Scom: all}) {
		return "Type HOST, HOST:PORT or https://HOST/OperationsManager, with commas between several."
	}
	return ""
}

func checkLAMs(answer string) string {
	if all := splitList(answer); len(all) == 0 || !acceptsOptions(Options{Lam: all}) {
		return "Type the whole address, with https:// or http://."
	}
	return ""
}

func checkAccount(answer string) string {
	const forbiddenByWindows = `"[]:;|=,+*?<>`
	separators := strings.Count(answer, `\`) + strings.Count(answer, "/")
	if strings.ContainsAny(answer, forbiddenByWindows) || separators > 1 || !acceptsOptions(Options{ScomUser: answer}) {
		return `Type only the account, such as CONTOSO\svc-scom, with one backslash.`
	}
	return ""
}

func checkFolder(answer string) string {
	if answer == "~" || strings.HasPrefix(answer, "~/") || strings.HasPrefix(answer, `~\`) {
		return "Type the path without ~, which only a shell replaces."
	}
	return ""
}
