package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// nodeFilePath returns the path of node.json. typed is the value of --node, which may be empty.
func nodeFilePath(ctx context.Context, typed string) string {
	return cmp.Or(typed, filepath.Join(envOf(ctx).Dir, "node.json"))
}

// serviceNodeFile returns the path of the default service's node.json.
func serviceNodeFile() string { return filepath.Join(service.HomeOf(""), "node.json") }

// nodeFileDefaultNote ends the usage text of the flag --node.
const nodeFileDefaultNote = "(default /etc/scomconnector/node.json, on Windows %ProgramData%\\scomconnector\\node.json)"

const nodeFileUsage = "`FILE` this node's settings " + nodeFileDefaultNote

func nodeFileFlag(flags *pflag.FlagSet) *string {
	return flags.String("node", "", nodeFileUsage)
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

func (f *settingsPaths) applyDefaults(ctx context.Context) {
	f.node = nodeFilePath(ctx, f.node)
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
