package members

import (
	"strings"
	"testing"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
)

func TestWithoutALAMNoStepNamesTheMoobot(t *testing.T) {
	secondary := cluster.Member{NodeID: "secondary", ClusterAddress: "c2:8086", Url: "http://c2:8085"}
	own := &settings.Node{ListenAddress: "0.0.0.0:8085", ClusterAddress: "c1:8086", Tls: settings.Tls{CertFile: "own.crt"}}
	a := addition{node: own, added: []cluster.Member{secondary}, files: []encryptedFile{{content: &joinfile.File{}}}}
	for _, step := range a.result().Steps {
		if strings.Contains(step.Text, "moobot") || strings.Contains(step.Text, "Moogsoft") {
			t.Errorf("a step is about another destination: %s", step.Text)
		}
	}
}
