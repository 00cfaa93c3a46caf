package main

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestExamplesOfSeveralFiltersHaveTheirOwnHeading(t *testing.T) {
	var p v1.Pipeline
	p.Filter.Since = time.Now()
	var out strings.Builder
	printFilter(terminal{out: &out}, &v1.Status{Pipelines: []v1.Pipeline{p, p}, HeldBack: []v1.HeldAlert{{Name: "Disk full"}}})
	if want := "at least one destination:\n  such as"; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %q", &out, want)
	}
}
