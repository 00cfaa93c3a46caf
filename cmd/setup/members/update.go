package members

import (
	"fmt"
	"slices"
	"strings"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
)

// Update gives an installed node the Members from a join file that Add has written, and changes
// nothing else.
func Update(n *settings.Node, f *joinfile.File) error {
	theirs, _, err := f.Parse(n.Dir)
	if err != nil {
		return err
	}
	if pki.Verify(f.Files[pki.NodeCertFile], n.ClusterTls.CaFile) != nil {
		return fmt.Errorf("%w: %s belongs to another cluster", install.ErrOtherNode, n.Dir)
	}
	if theirs.NodeID != n.NodeID || !strings.EqualFold(theirs.ClusterAddress, n.ClusterAddress) {
		return fmt.Errorf("%w: it is for %s at %s, and this is %s at %s",
			install.ErrOtherNode, theirs.NodeID, theirs.ClusterAddress, n.NodeID, n.ClusterAddress)
	}
	for _, m := range n.Members {
		if _, listed := cluster.FindMember(theirs.Members, m.NodeID); !listed {
			return fmt.Errorf("the file lacks the member %s, so it is older than %s: use the one of the last members add",
				m.NodeID, n.Path)
		}
	}

	if slices.Equal(theirs.Members, n.Members) {
		return nil
	}
	file, err := readNodeFile(n)
	if err != nil {
		return err
	}
	file.setMembers(theirs.Members)
	if err := file.check(n); err != nil {
		return err
	}
	return pki.Replace(n.Path, file.text())
}
