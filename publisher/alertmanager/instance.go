package alertmanager

import (
	"encoding/json"
	"strings"
)

// keepFiringHost restores the label values with which the alert is already firing, where they
// differ only by the name of a SQL Server instance. Whether the host includes that name depends on
// the connector's release and on SCOM's list of computers, and changed labels would notify people
// again.
//
// Mapping may put the host into any label. In a label other than "instance", the difference counts
// only if it also occurs in the annotations, which contain the alert's path.
func keepFiringHost(labels map[string]string, firing []labelSet, annotations string) (changed bool) {
	for _, set := range firing {
		var before map[string]string
		if set == newLabelSet(labels) || json.Unmarshal([]byte(set), &before) != nil {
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

// extraPart returns the dotted part, such as ".SALES", that only one of a and b contains. It
// returns "" if they are equal or differ in any other way.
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
