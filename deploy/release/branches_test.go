package main

import (
	"io"
	"path/filepath"
	"testing"
	"text/template"

	"scomconnector/test/templatetest"
)

func TestEveryTemplateBranchIsRendered(t *testing.T) {
	names := []string{"product.wxs"}
	for _, table := range extraTables {
		names = append(names, table+".idt")
	}

	var coverage templatetest.Coverage
	for _, name := range names {
		recipe, err := template.ParseFiles(filepath.Join("..", "..", msiTemplateDir, name))
		if err != nil {
			t.Fatal(err)
		}
		coverage.InstrumentText(recipe)
		if err := recipe.Execute(io.Discard, msiData{Components: []string{"program"}}); err != nil {
			t.Error(err)
		}
	}
	coverage.Check(t)
}
