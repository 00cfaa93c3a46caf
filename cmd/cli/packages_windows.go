package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"scomconnector/deploy/service"
)

// systemCommands returns the hidden commands that only this operating system's packages run.
func systemCommands() []*cobra.Command {
	return []*cobra.Command{
		packageCommand("package-installed", packageInstalled),
		packageCommand("package-removed", func(ctx context.Context, s service.Spec, report func(string)) error {
			return service.BeforePackageRemoval(ctx, s, false, report)
		}),
		packageCommand("package-replaced", func(ctx context.Context, s service.Spec, report func(string)) error {
			return service.BeforePackageRemoval(ctx, s, true, report)
		}),
	}
}

// packageInstalled completes the installation of the package, and repeats "service install" if the
// node has settings. A failure of "service install" is only reported, and does not roll back the
// upgrade, because the node has run without that step so far.
func packageInstalled(ctx context.Context, s service.Spec, report func(string)) error {
	if err := service.AfterPackageInstall(ctx, s, report); err != nil {
		return err
	}
	nodeFile := cmp.Or(service.NodeFileOf(s.Name), s.NodeFile)
	if _, err := os.Stat(nodeFile); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := repeatInstall(ctx, s.Name, nodeFile); err != nil {
		err = fmt.Errorf(
			"the access lists of the node's folders may not be set; correct this, and run scomconnector service install: %w", err)
		report(err.Error())
		service.ReportToEventLog(s.Name, err) // Windows' installer shows no output
	}
	return nil
}

// repeatInstall repeats "service install", but only if a node has already used the DataDir. The
// service can edit node.json, and could otherwise make an unattended upgrade grant it access to any
// folder.
func repeatInstall(ctx context.Context, name, nodeFile string) error {
	spec := service.Spec{Name: name}
	if err := fillNodeSpec(&spec, settingsPaths{node: nodeFile}); err != nil {
		return err
	}
	if _, err := os.Lstat(filepath.Join(spec.DataDir, "lock")); err != nil {
		return fmt.Errorf("no node has used this DataDir: %w", err)
	}
	return installQuietly(ctx, spec)
}

// packageCommand returns a command for the installation package to run. The command calls do with
// the Spec of the default service, which has the default paths and ports. A service that is already
// installed may use another node.json than the Spec's; service.NodeFileOf finds that.
func packageCommand(name string, do func(context.Context, service.Spec, func(string)) error) *cobra.Command {
	cmd := &cobra.Command{Use: name, Hidden: true}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		program, err := os.Executable()
		if err != nil {
			return fmt.Errorf("find this program: %w", err)
		}
		home := filepath.Dir(serviceNodeFile())
		s := service.Spec{
			Name:     service.DefaultName,
			Program:  program,
			NodeFile: serviceNodeFile(),
			Home:     home,
			DataDir:  filepath.Join(home, "data"),
			Ports:    []string{"8085", "8086"},
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), installTimeout)
		defer cancel()
		return do(ctx, s, func(step string) { fmt.Fprintln(cmd.OutOrStdout(), step) })
	}
	return cmd
}
