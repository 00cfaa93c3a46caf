package settings

import (
	"slices"

	"scomconnector/poller/kit/lists"
)

// Dependency is a file or an environment variable that a node reads because a settings key names it.
type Dependency struct {
	Key      string
	Path     string // empty for a variable
	Variable string
}

// nonInputKeys lists the keys of node.json whose paths are folders, or files that the node writes.
var nonInputKeys = []string{"DataDir", "ClaimDir", "Log.File", "Sdk.Folder"}

// Dependencies lists the files and variables that node.json names, except those of nonInputKeys.
func (n *Node) Dependencies() []Dependency { return n.dependencies }

// Dependencies lists the files and variables that the settings name.
func (c *Cluster) Dependencies() []Dependency { return c.dependencies }

// dependencies lists the files and variables that the parsed paths and secrets refer to.
func (r *reader) dependencies() []Dependency {
	all := lists.Filter(r.paths, func(dep Dependency) bool { return dep.Path != "" && !slices.Contains(nonInputKeys, dep.Key) })
	for _, s := range r.secrets {
		switch ref := s.Secret.ref; ref.scheme {
		case "file":
			all = append(all, Dependency{Key: s.Key, Path: ref.value})
		case "env":
			all = append(all, Dependency{Key: s.Key, Variable: ref.value})
		}
	}
	return all
}
