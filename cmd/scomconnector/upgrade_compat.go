package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings/compat"
)

// checkCompatibility evaluates whether the target version can run with the cluster's settings and
// stored state.
func checkCompatibility(ctx context.Context, c *client.Client, s v1.Status, target string) (compat.Result, error) {
	info := compat.ClusterInfo{Status: s}
	inUse, err := c.Settings(ctx, 0)
	if err != nil && !isNotFound(err) {
		return compat.Result{}, err
	}
	info.Settings = []byte(inUse.Text)

	release, _ := compat.Find(target)
	switch stored, err := c.Compatibility(ctx, cmp.Or(release.Commit, target)); {
	case err == nil:
		info.Stored = &stored
	case !isNotFound(err):
		return compat.Result{}, err
	}
	return compat.Evaluate(info, target, version), nil
}

// applyCompatibility records the result, and holds back the next node if the target version cannot
// run.
func (u *upgradeProgress) applyCompatibility(result compat.Result) {
	u.Compatibility = result
	if len(result.Blockers) > 0 && u.Wait == "" {
		u.Next = ""
		u.Leads = false
		u.Wait = u.To + " cannot run in this cluster as it is"
	}
}

func (u *upgradeProgress) printCompatibility(t terminal) {
	result := u.Compatibility
	for _, w := range result.Warnings {
		fmt.Fprintf(t.out, "warning: %s\n", v1.OneLine(w))
	}

	var remedies []string
	for _, blocker := range result.Blockers {
		fmt.Fprintf(t.out, "error: %s\n", v1.OneLine(blocker.Text))
		if !slices.Contains(remedies, blocker.Remedy) {
			remedies = append(remedies, blocker.Remedy)
		}
	}
	for _, remedy := range remedies {
		fmt.Fprintf(t.out, "hint: %s\n", v1.OneLine(remedy))
	}

	switch {
	case !result.Checked:
		var names []string
		for _, r := range compat.Releases() {
			names = append(names, r.Name)
		}
		fmt.Fprintf(t.out, "warning: compatibility was not checked: this program knows only itself and the releases %s\n",
			strings.Join(names, ", "))
	case len(result.Blockers) == 0 && u.Next != "":
		fmt.Fprintf(t.out, "%s can read the stored state and the settings in use.\n", u.To)
	}
}
