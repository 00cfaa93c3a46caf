// Package scomsdk builds scomsdk.exe, the program that calls SCOM's SDK, from its source. Packages
// deploy/release and sdktest use it.
package scomsdk

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed *.cs
var sourceFiles embed.FS

// Source is the program's C# 5 source, joined into the one file that a release ships. program.cs
// comes first, since it has the using directives of all parts.
var Source = joinSourceFiles("program.cs", "members.cs", "library.cs", "sdk.cs", "rows.cs", "alerts.cs",
	"computers.cs", "workflows.cs", "resets.cs", "agents.cs", "json.cs")

func joinSourceFiles(names ...string) []byte {
	var texts [][]byte
	for _, name := range names {
		text, err := sourceFiles.ReadFile(name)
		if err != nil {
			panic(err)
		}
		texts = append(texts, text)
	}
	return bytes.Join(texts, []byte("\n"))
}

// Compile returns these errors on machines that lack a part of Mono, the open-source .NET whose C#
// compiler is mcs.
var (
	ErrNoCompiler  = errors.New("there is no mcs (Debian: apt-get install mono-devel)")
	ErrNoFramework = errors.New("mcs lacks the reference assemblies of .NET Framework 4.5 (Debian: apt-get install mono-devel)")
)

// frameworkAssemblies returns the reference assemblies of .NET Framework 4.5, the oldest version
// that the program runs on. By default, mcs compiles against Mono's own library, which has members
// that .NET Framework lacks or keeps elsewhere. Such a program runs under Mono, but does not start
// on Windows.
func frameworkAssemblies(mcs string) ([]string, error) {
	mcs, err := filepath.EvalSymlinks(mcs)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(filepath.Dir(mcs), "..", "lib", "mono", "4.5-api")
	files := []string{filepath.Join(dir, "mscorlib.dll"), filepath.Join(dir, "System.dll")}
	for _, file := range files {
		if _, err := os.Stat(file); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoFramework, err)
		}
	}
	return files, nil
}

// Compile compiles one source into a program (NAME.exe) or a library (NAME.dll) for .NET Framework
// 4.5. The same source and the same version of mcs produce the same bytes in every folder.
func Compile(ctx context.Context, out string, source []byte, references ...string) error {
	mcs, err := exec.LookPath("mcs")
	if err != nil {
		return ErrNoCompiler
	}
	libraries, err := frameworkAssemblies(mcs)
	if err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "scomsdk")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "source.cs")
	if err := os.WriteFile(file, source, 0o600); err != nil {
		return err
	}

	args := []string{"-langversion:5", "-optimize", "-warnaserror", "-nostdlib", "-noconfig", "-out:" + out}
	if filepath.Ext(out) == ".dll" {
		args = append(args, "-target:library")
	}
	for _, r := range append(libraries, references...) {
		args = append(args, "-r:"+r)
	}
	if text, err := exec.CommandContext(ctx, mcs, append(args, file)...).CombinedOutput(); err != nil {
		return fmt.Errorf("mcs: %w\n%s", err, text)
	}
	return nil
}
