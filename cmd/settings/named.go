package settings

import "slices"

// Named is a file or an environment variable that a node reads because a settings key names it.
type Named struct {
	Key      string
	Path     string // empty for a variable
	Variable string
}

// notRead are the paths of node.json that are folders, or that the node writes.
var notRead = []string{"DataDir", "ClaimDir", "Log.File", "Sdk.Folder"}

// Named lists the files and variables that node.json names.
func (n *Node) Named() []Named { return n.named }

// Named lists the files and variables that the settings name.
func (c *Cluster) Named() []Named { return c.named }

// named lists the paths and the secrets that were read.
func (r *reader) named() []Named {
	var all []Named
	for _, n := range r.paths {
		if n.Path != "" && !slices.Contains(notRead, n.Key) {
			all = append(all, n)
		}
	}
	for _, s := range r.secrets {
		switch ref := s.Secret.ref; ref.scheme {
		case "file":
			all = append(all, Named{Key: s.Key, Path: ref.rest})
		case "env":
			all = append(all, Named{Key: s.Key, Variable: ref.rest})
		}
	}
	return all
}
