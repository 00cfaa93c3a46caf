package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"scomconnector/cluster/datadir"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/tools/doctor"
)

// runDoctorWithBundle implements doctor --bundle. It lists the bundle's files on standard error, so
// that standard output is the same as without the flag.
func runDoctorWithBundle(
	ctx context.Context, t terminal, opt doctor.Options, path string, progress *progressLine, asJSON bool,
) error {
	bundle, err := collectBundle(ctx, opt, path)
	progress.finish()
	if err != nil {
		return err
	}
	defer fmt.Fprintf(t.err, "\nWrote %s:\n%s", path, bundle.Contents())
	return printOutcome(t, asJSON, &bundle.Report, bundle.Report.OK, func() { bundle.Report.Print(t.out) })
}

// collectBundle runs the doctor and writes the support bundle. It creates the file first, so that a
// wrong path does not waste a logon and several minutes.
func collectBundle(ctx context.Context, opt doctor.Options, path string) (*doctor.Bundle, error) {
	file, err := datadir.Create(path, 0o600)
	if errors.Is(err, os.ErrExist) {
		return nil, hintedError{
			err:  fmt.Errorf("%s exists already", path),
			hint: "existing files are not overwritten: name another file",
		}
	}
	if err != nil {
		return nil, fmt.Errorf("make the bundle: %w", err)
	}
	bundle := doctor.CollectBundle(ctx, opt)
	if err := cmp.Or(bundle.WriteZip(file), file.Close()); err != nil {
		return nil, errors.Join(fmt.Errorf("write the bundle: %w", err), os.Remove(path))
	}
	joinfile.ChownToSudoUser(path)
	return bundle, nil
}
