package alertmanager

import (
	"encoding/json"
	"strings"
)

// keepHost gives labels the values with which their alert is firing, where the two differ only by an instance of SQL Server. Whether
// the host has that depends on the release, and on SCOM's list of computers. Other labels would notify people again.
// Mapping may put the host into any label. There the difference counts only if the annotations, which have the alert's path, show it.
func keepHost(labels map[string]string, firing []labelSet, annotations string) (changed bool) {
	for _, set := range firing {
		var before map[string]string
		if set == setOf(labels) || json.Unmarshal([]byte(set), &before) != nil {
			continue
		}
		for name, value := range labels {
			part := extraPart(value, before[name])
			if part == "" {
				continue
			}
			if name == "instance" || strings.Contains(strings.ToLower(annotations), strings.ToLower(part)) {
				labels[name] = before[name]
				changed = true
			}
		}
	}
	return changed
}

// extraPart is the ".SALES" that one text has and the other lacks, if they do not differ otherwise; else empty.
func extraPart(a, b string) string {
	if len(a) > len(b) {
		a, b = b, a
	}
	extra := len(b) - len(a)
	for i := 1; extra > 1 && i <= len(a) && a[i-1] == b[i-1]; i++ {
		if part := b[i : i+extra]; strings.LastIndexByte(part, '.') == 0 && a[i:] == b[i+extra:] {
			return part
		}
	}
	return ""
}
