package preflight

import (
	"path/filepath"

	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// checkServiceAccess checks that the service's account can read the files. Opening them would prove
// nothing, because root and administrators can read every file.
func (c checker) checkServiceAccess(checkAccess service.AccessChecker, running bool, files []settings.Dependency) {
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
			c.Warn(f.Key, "the service's account, %s, can read %s only if one of its groups can: %s",
				denial.Account, path, denial.Remedy)
		default:
			c.AddFault(f.Key, "the service's account, %s, cannot read %s: %s", denial.Account, path, denial.Remedy)
		}
	}
}
