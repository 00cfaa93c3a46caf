package settings

import (
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/deploy/service"
)

func TestFilesAreTestedAsTheService(t *testing.T) {
	for _, c := range []struct {
		denial           service.Denial
		running          bool
		faults, warnings int
	}{
		{service.Denial{}, false, 1, 0},
		{service.Denial{FixedAtNextStart: true}, false, 0, 0},
		{service.Denial{FixedAtNextStart: true}, true, 1, 0},
		{service.Denial{Uncertain: true}, true, 0, 1},
	} {
		var r Report
		c.denial.Account, c.denial.Remedy = "svc", "run this"
		ch := &checker{report: &r, lineOfKey: func(string) int { return 0 }}
		files := []Dependency{{Key: "A", Path: "key"}, {Key: "B", Path: "key"}, {Key: "C", Variable: "KEY"}}
		ch.checkServiceAccess(func(string) *service.Denial { return &c.denial }, c.running, files)
		if len(r.Faults) != c.faults || len(r.Warnings) != c.warnings {
			t.Errorf("%+v: got %v and %v", c, r.Faults, r.Warnings)
		}
	}

	b := newBench(t)
	b.file(ClusterFileName, b.cluster, 0o600)
	var r Report
	r.check(b.file("node.json", b.node, 0o600), "", nil, func(path string) *service.Denial { return &service.Denial{Remedy: "cure " + filepath.Base(path)} })
	for _, name := range []string{"node.json", "data", "pw", ClusterFileName} {
		if !strings.Contains(r.Faults.Error(), "cure "+name) {
			t.Errorf("%s was not tested:\n%v", name, r.Faults)
		}
	}
}
