package main

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	apache  = &fstest.MapFile{Data: []byte("Apache License\n   Version 2.0, January 2004")}
	mozilla = &fstest.MapFile{Data: []byte("Mozilla Public License, version 2.0")}
	unfree  = &fstest.MapFile{Data: []byte("All rights reserved.")}
)

func TestAModuleWithoutAKnownLicenseIsRefused(t *testing.T) {
	for name, files := range map[string]fstest.MapFS{
		"none":                    {"main.go": apache},
		"only a notice":           {"NOTICE": apache},
		"only of copied code":     {"copied/LICENSE": apache},
		"unknown":                 {"LICENSE": unfree},
		"unknown, of copied code": {"LICENSE": apache, "copied/COPYING": unfree},
	} {
		var m module
		if err := m.readLicenses(files); err == nil {
			t.Errorf("%s: got %q, want an error", name, m.licenses)
		}
	}
}

func TestALicenseInAMarkdownQuotationIsRecognised(t *testing.T) {
	const text = "> 2.  Redistributions in binary form must reproduce the above\n>     copyright notice"
	if id, _ := licenseID(text); id != "BSD-2-Clause" {
		t.Errorf("got %q, want BSD-2-Clause", id)
	}
}

func TestNoticesAndTheLicensesOfCopiedCodeAreKept(t *testing.T) {
	files := fstest.MapFS{"LICENSE.txt": apache, "NOTICE": unfree, "a/LICENSE.md": mozilla, "b/LICENSE": apache}
	var m module
	if err := m.readLicenses(files); err != nil {
		t.Fatal(err)
	}
	if got, want := m.spdxExpression(), "Apache-2.0 AND MPL-2.0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for name, file := range files {
		if !strings.Contains(m.texts, name+" ---\n\n"+string(file.Data)) {
			t.Errorf("%s is missing in\n%s", name, m.texts)
		}
	}
}

func TestTheModulesAreGoItselfAndWhatWasLinked(t *testing.T) {
	info := &debug.BuildInfo{GoVersion: "go1.26.8", Deps: []*debug.Module{
		{Path: "golang.org/x/sys", Version: "v1.0.0"},
		{Path: "example.com/b", Version: "v1.0.0", Replace: &debug.Module{Path: "example.com/c", Version: "v2.0.0"}},
	}}
	modules, err := modulesOf(info, func(dep debug.Module) (module, error) { return module{Module: dep}, nil })
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range modules {
		got = append(got, m.Path+"@"+m.Version)
	}
	if want := []string{"stdlib@1.26.8", "golang.org/x/sys@v1.0.0", "example.com/c@v2.0.0"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
