package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"scomconnector/cmd/system/service"
)

// systemCommands are those that only this system's package runs.
func systemCommands() []command {
	return []command{
		{name: "package-installed", flags: packageAction(packageInstalled)},
		{name: "package-removed", flags: packageAction(func(ctx context.Context, s service.Spec, tell func(string)) error {
			return service.BeforePackageRemoval(ctx, s, false, tell)
		})},
		{name: "package-replaced", flags: packageAction(func(ctx context.Context, s service.Spec, tell func(string)) error {
			return service.BeforePackageRemoval(ctx, s, true, tell)
		})},
	}
}

// packageInstalled also repeats service install for a node that has settings. That node has worked without it, so a failure
// takes no upgrade back.
func packageInstalled(ctx context.Context, s service.Spec, tell func(string)) error {
	if err := service.AfterPackageInstall(ctx, s, tell); err != nil {
		return err
	}
	nodeFile := cmp.Or(service.NodeFileOf(s.Name), s.NodeFile)
	if _, err := os.Stat(nodeFile); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := repeatInstall(ctx, s.Name, nodeFile); err != nil {
		err = fmt.Errorf("the access lists of the node's folders may not be set; correct this, and run scomconnector service install: %w", err)
		tell(err.Error())
		service.ReportToEventLog(s.Name, err) // Windows' installer shows no output
	}
	return nil
}

// repeatInstall takes only a DataDir that a node has used. The service can edit node.json, and could otherwise have an unattended
// upgrade give it any folder of the machine.
func repeatInstall(ctx context.Context, name, nodeFile string) error {
	spec := service.Spec{Name: name}
	if err := describe(&spec, settingsPaths{node: nodeFile}); err != nil {
		return err
	}
	if _, err := os.Lstat(filepath.Join(spec.DataDir, "lock")); err != nil {
		return fmt.Errorf("no node has used this DataDir: %w", err)
	}
	return installQuietly(ctx, spec)
}

// packageAction does its work for the usual node: the service's own flags name another one.
func packageAction(do func(context.Context, service.Spec, func(string)) error) func(*flag.FlagSet) action {
	return func(*flag.FlagSet) action {
		return func(t terminal, _ string) error {
			program, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find this program: %w", err)
			}
			home := filepath.Dir(defaultNodeFile())
			s := service.Spec{
				Name: service.DefaultName, Program: program, NodeFile: defaultNodeFile(), Home: home, DataDir: filepath.Join(home, "data"),
				Ports: []string{"8085", "8086"},
			}
			ctx, cancel := context.WithTimeout(context.Background(), carryLimit)
			defer cancel()
			return do(ctx, s, func(step string) { fmt.Fprintln(t.out, step) })
		}
	}
}
