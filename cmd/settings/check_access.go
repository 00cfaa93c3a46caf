package settings

import (
	"slices"
	"strings"

	"scomconnector/deploy/service"
)

// Files returns the files and variables that a node reads because of these settings.
func (c *Cluster) Files() []Dependency {
	all := slices.Clone(c.Dependencies())
	for _, ref := range c.SecretRefs() {
		if keyFile, isSealed := ref.Secret.sealed(); isSealed {
			all = append(all, Dependency{Key: ref.Key, Path: keyFile})
		}
	}
	return all
}

// Files returns the files and variables that a node reads because of node.json, including node.json
// itself.
func (n *Node) Files() []Dependency {
	all := append([]Dependency{{Path: n.Path}, {Key: "DataDir", Path: n.DataDir}}, n.Dependencies()...)
	if keyFile, isSealed := n.Etcd.Password.sealed(); isSealed {
		all = append(all, Dependency{Key: "Etcd.Password", Path: keyFile})
	}
	return all
}

// addRemedies appends a remedy to each fault about a file that this process may not read.
func addRemedies(faults Faults, files []Dependency) {
	for i, fault := range faults {
		for _, f := range files {
			if f.Path == "" || !strings.Contains(fault.Message, f.Path) {
				continue
			}
			if remedy := AccessRemedy(f.Path, ""); remedy != "" {
				faults[i].Message += "; " + remedy
				break
			}
		}
	}
}

// AccessRemedy returns advice on how to let this process read the file, or fallback if access is
// not denied.
func AccessRemedy(path, fallback string) string {
	if d := service.CheckProcessAccess(path); d != nil {
		return "on that machine, " + d.Remedy
	}
	return fallback
}
