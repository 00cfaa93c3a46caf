package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"scomconnector/poller/scom/sdk/scomsdk"
)

// buildSDKBridge writes scomsdk.exe and its source to the folder out, and returns them as entries
// for the Windows archive. Without a C# compiler it returns only the source, or an error if
// SCOMCONNECTOR_REAL is set.
func buildSDKBridge(ctx context.Context, out string) ([]entry, error) {
	source := filepath.Join(out, "scomsdk.cs")
	program := filepath.Join(out, "scomsdk.exe")
	if err := os.WriteFile(source, scomsdk.Source, 0o644); err != nil {
		return nil, err
	}
	files := []entry{{name: "scomsdk.cs", path: source}}

	err := scomsdk.Compile(ctx, program, scomsdk.Source)
	if errors.Is(err, scomsdk.ErrNoCompiler) && os.Getenv("SCOMCONNECTOR_REAL") == "" {
		fmt.Fprintln(os.Stderr, "warning: without scomsdk.exe, so the archive for Windows lacks the way to SCOM's SDK:", err)
		return files, nil
	}
	if err != nil {
		return nil, fmt.Errorf("scomsdk.exe: %w", err)
	}
	return append(files, entry{name: "scomsdk.exe", path: program, isExecutable: true}), nil
}

// buildSDKBridgeOnly implements "make scomsdk". It fails without a C# compiler.
func buildSDKBridgeOnly(ctx context.Context, out string) error {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	files, err := buildSDKBridge(ctx, out)
	if err == nil && len(files) < 2 {
		err = scomsdk.ErrNoCompiler
	}
	for _, f := range files {
		fmt.Println(f.path)
	}
	return err
}
