package settings

import (
	"path/filepath"
	"slices"
	"strings"

	"scomconnector/deploy/service"
)

// files returns the files and variables that a node reads because of these settings.
func (c *Cluster) files() []Dependency {
	all := slices.Clone(c.Dependencies())
	for _, ref := range c.SecretRefs() {
		if keyFile, isSealed := ref.Secret.sealed(); isSealed {
			all = append(all, Dependency{Key: ref.Key, Path: keyFile})
		}
	}
	return all
}

// files returns the files and variables that a node reads because of node.json, including node.json
// itself.
func (n *Node) files() []Dependency {
	all := append([]Dependency{{Path: n.Path}, {Key: "DataDir", Path: n.DataDir}}, n.Dependencies()...)
	if keyFile, isSealed := n.Etcd.Password.sealed(); isSealed {
		all = append(all, Dependency{Key: "Etcd.Password", Path: keyFile})
	}
	return all
}

// checkServiceAccess checks that the service's account can read the files. Opening them would prove
// nothing, because root and administrators can read every file.
func (c *checker) checkServiceAccess(checkAccess service.AccessChecker, running bool, files []Dependency) {
	if checkAccess == nil {
		return
	}
	tested := map[string]bool{"": true}
	for _, f := range files {
		if tested[f.Path] {
			continue
		}
		tested[f.Path] = true
		path, _ := filepath.Abs(f.Path)
		switch denial := checkAccess(path); {
		case denial == nil, denial.FixedAtNextStart && !running:
		case denial.Uncertain:
			c.warn(f.Key, "the service's account, %s, can read %s only if one of its groups can: %s",
				denial.Account, path, denial.Remedy)
		default:
			c.addFault(f.Key, "the service's account, %s, cannot read %s: %s", denial.Account, path, denial.Remedy)
		}
	}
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
