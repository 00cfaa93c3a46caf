package preflight

import (
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/settings"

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
		var r settings.Report
		c.denial.Account, c.denial.Remedy = "svc", "run this"
		ch := checker{r.CheckNode(&settings.Node{})}
		files := []settings.Dependency{{Key: "A", Path: "key"}, {Key: "B", Path: "key"}, {Key: "C", Variable: "KEY"}}
		ch.checkServiceAccess(func(string) *service.Denial { return &c.denial }, c.running, files)
		if len(r.Faults) != c.faults || len(r.Warnings) != c.warnings {
			t.Errorf("%+v: got %v and %v", c, r.Faults, r.Warnings)
		}
	}

	b := newBench(t)
	b.file(settings.ClusterFileName, b.cluster, 0o600)
	var r settings.Report
	deny := func(path string) *service.Denial { return &service.Denial{Remedy: "cure " + filepath.Base(path)} }
	check(&r, b.file("node.json", b.node, 0o600), "", nil, nil, deny)
	for _, name := range []string{"node.json", "data", "pw", settings.ClusterFileName} {
		if !strings.Contains(r.Faults.Error(), "cure "+name) {
			t.Errorf("%s was not tested:\n%v", name, r.Faults)
		}
	}
}
