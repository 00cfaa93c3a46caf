package main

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

// bundleDoctor is doctor with --bundle. The list of files goes to standard error, so that standard output is as without the flag.
func bundleDoctor(ctx context.Context, t terminal, opt doctor.Options, path string, shown *progress, asJSON bool) error {
	bundle, err := collectBundle(ctx, opt, path)
	shown.finish()
	if err != nil {
		return err
	}
	defer fmt.Fprintf(t.err, "\nWrote %s:\n%s", path, bundle.Contents())
	return printOutcome(t, asJSON, &bundle.Report, bundle.Report.OK, func() { bundle.Report.Print(t.out) })
}

// collectBundle runs doctor and writes its bundle. The file is made first, so that a wrong path does not cost a logon and minutes.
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
