package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// defaultNodeFile returns the path of node.json that is used without --node.
func defaultNodeFile() string { return filepath.Join(service.HomeOf(""), "node.json") }

// nodeFileDefaultNote ends the usage text of the flag --node.
const nodeFileDefaultNote = "(default /etc/scomconnector/node.json, on Windows %ProgramData%\\scomconnector\\node.json)"

const nodeFileUsage = "`FILE` this node's settings " + nodeFileDefaultNote

func nodeFileFlag(flags *pflag.FlagSet) *string {
	file := defaultNodeFile()
	flags.StringVar(&file, "node", file, nodeFileUsage)
	return &file
}

// settingsPaths holds the paths of node.json and of the cluster's settings file.
type settingsPaths struct{ node, cluster string }

func settingsPathFlags(flags *pflag.FlagSet) *settingsPaths {
	var f settingsPaths
	flags.StringVar(&f.node, "node", "", nodeFileUsage)
	flags.StringVar(&f.cluster, "config", "",
		"`FILE` the cluster's settings (default "+settings.ClusterFileName+" next to node.json)")
	return &f
}

func (f *settingsPaths) applyDefaults() {
	f.node = cmp.Or(f.node, defaultNodeFile())
	f.cluster = cmp.Or(f.cluster, filepath.Join(filepath.Dir(f.node), settings.ClusterFileName))
	// Use the absolute path, so that the file that a message names can be found from any folder.
	if abs, err := filepath.Abs(f.cluster); err == nil {
		f.cluster = abs
	}
}

// permissionDenied reports whether this account may not read one of the files.
func (f settingsPaths) permissionDenied() bool {
	return slices.ContainsFunc([]string{f.node, f.cluster}, func(path string) bool {
		file, err := os.Open(path)
		if err == nil {
			file.Close()
		}
		return errors.Is(err, fs.ErrPermission)
	})
}
