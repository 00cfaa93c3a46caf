package cli

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestExamplesOfSeveralFiltersHaveTheirOwnHeading(t *testing.T) {
	var p v1.Pipeline
	p.Filter = v1.Filtered{Since: time.Now(), Held: 1}
	var out strings.Builder
	printFilterCounts(terminal{out: &out}, &v1.Status{Pipelines: []v1.Pipeline{p, p}, HeldBack: []v1.HeldAlert{{Name: "Disk full", Host: "sql07", Object: "C:"}}})
	if want := "at least one destination:\n  such as \"Disk full\" on sql07: C:,"; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestACountOfZeroHasNoExamples(t *testing.T) {
	p := v1.Pipeline{Filter: v1.Filtered{Since: time.Now()}}
	var out strings.Builder
	printFilterCounts(terminal{out: &out}, &v1.Status{Pipelines: []v1.Pipeline{p}, HeldBack: []v1.HeldAlert{{Name: "Disk full"}}})
	if want := "0 alerts filtered out, 0 passed\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want it to end with %q", &out, want)
	}
}
