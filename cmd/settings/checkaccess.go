package settings

import (
	"path/filepath"
	"slices"
	"strings"

	"scomconnector/cmd/system/service"
)

// files are those that the settings make a node read.
func (c *Cluster) files() []Named {
	all := slices.Clone(c.Named())
	for _, ref := range c.Refs() {
		if keyFile, is := ref.Secret.sealed(); is {
			all = append(all, Named{Key: ref.Key, Path: keyFile})
		}
	}
	return all
}

// files are those that node.json makes a node read, including itself.
func (n *Node) files() []Named {
	all := append([]Named{{Path: n.Path}, {Key: "DataDir", Path: n.DataDir}}, n.Named()...)
	if keyFile, is := n.Etcd.Password.sealed(); is {
		all = append(all, Named{Key: "Etcd.Password", Path: keyFile})
	}
	return all
}

// asService tests the files as the service's account, since root and administrators can read them all.
func (c *checker) asService(reader service.Reader, running bool, files []Named) {
	if reader == nil {
		return
	}
	tested := map[string]bool{"": true}
	for _, f := range files {
		if tested[f.Path] {
			continue
		}
		tested[f.Path] = true
		path, _ := filepath.Abs(f.Path) // it stays as it is without a working folder
		switch d := reader(path); {
		case d == nil, d.AtStart && !running:
		case d.Unsure:
			c.warn(f.Key, "the service's account, %s, can read %s only if one of its groups can: %s", d.Account, path, d.Cure)
		default:
			c.fault(f.Key, "the service's account, %s, cannot read %s: %s", d.Account, path, d.Cure)
		}
	}
}

// addCures adds the cure to the faults about files that this process may not read.
func addCures(faults Faults, files []Named) {
	for i, fault := range faults {
		for _, f := range files {
			if f.Path == "" || !strings.Contains(fault.Message, f.Path) {
				continue
			}
			if cure := AccessCure(f.Path, ""); cure != "" {
				faults[i].Message += "; " + cure
				break
			}
		}
	}
}

// AccessCure is what lets this process read the file; otherwise if it may already.
func AccessCure(path, otherwise string) string {
	if d := service.OwnReader(path); d != nil {
		return "on that machine, " + d.Cure
	}
	return otherwise
}
