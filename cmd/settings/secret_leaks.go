package settings

import (
	"path/filepath"
	"slices"

	"scomconnector/cluster/state"
	"scomconnector/deploy/service"
)

// CheckLeaksNodeSecrets returns a fault for each file: reference that would send this node's own
// keys or tokens to a server. A reference that a stored version has under the same key is accepted,
// because some release has run with it. stored is called only if there is such a reference.
//
// A copy of such a file, or a pasted token, is not detected. The settings with which a new cluster
// first starts are not checked.
func (n *Node) CheckLeaksNodeSecrets(c *Cluster, name string, stored func() []state.ConfigVersion) (faults Faults) {
	nodeFiles := slices.Clone(n.dependencies)
	for _, path := range []string{n.Path, filepath.Join(n.Dir, SecretKeyFileName), filepath.Join(n.Dir, ClusterFileName),
		filepath.Join(n.DataDir, ActiveCopyName)} {
		nodeFiles = append(nodeFiles, Dependency{Key: filepath.Base(path), Path: path})
	}

	for _, r := range c.secrets {
		path, _ := r.Secret.file()
		i := slices.IndexFunc(nodeFiles, func(o Dependency) bool { return service.SameFile(o.Path, path) })
		if i >= 0 && !slices.ContainsFunc(stored(), func(v state.ConfigVersion) bool { return r.isIn(v.Text, n.Dir) }) {
			faults = append(faults, Fault{
				File: name,
				Line: r.Line,
				Key:  r.Key,
				Message: "names the node's own " + nodeFiles[i].Key +
					", which must not be sent to a server: give the server a secret of its own",
			})
		}
	}
	return faults
}

// isIn reports whether a settings text has this reference under the same key, in any entry of the
// list.
func (r SecretRef) isIn(text []byte, dir string) bool {
	c, _ := ParseCluster("", text, Options{Dir: dir})
	return slices.ContainsFunc(c.secrets, func(old SecretRef) bool {
		return old.Secret.String() == r.Secret.String() &&
			listIndex.ReplaceAllString(old.Key, "") == listIndex.ReplaceAllString(r.Key, "")
	})
}
