package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"scomconnector/cmd/system/service"
)

// systemCommands are those that only this system's package runs.
func systemCommands() []command {
	return []command{
		{name: "package-installed", flags: packageAction(service.PackageInstalled)},
		{name: "package-removed", flags: packageAction(func(ctx context.Context, s service.Spec, tell func(string)) error {
			return service.PackageLeaves(ctx, s, false, tell)
		})},
		{name: "package-replaced", flags: packageAction(func(ctx context.Context, s service.Spec, tell func(string)) error {
			return service.PackageLeaves(ctx, s, true, tell)
		})},
	}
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
