package main

import (
	"encoding/json"
	"os"
	"time"
)

// These types are the needed part of CycloneDX 1.5: https://cyclonedx.org/docs/1.5/json/.
type (
	bom struct {
		Format       string       `json:"bomFormat"`
		Spec         string       `json:"specVersion"`
		Version      int          `json:"version"`
		Metadata     bomMetadata  `json:"metadata"`
		Components   []component  `json:"components"`
		Dependencies []dependency `json:"dependencies"`
	}
	bomMetadata struct {
		Timestamp string    `json:"timestamp"`
		Component component `json:"component"`
	}
	component struct {
		Type       string     `json:"type"`
		Ref        string     `json:"bom-ref"`
		Name       string     `json:"name"`
		Version    string     `json:"version"`
		PURL       string     `json:"purl,omitempty"`
		Licenses   []license  `json:"licenses"`
		Properties []property `json:"properties,omitempty"`
	}
	license struct {
		Expression string `json:"expression"`
	}
	property struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	}
	dependency struct {
		Ref       string   `json:"ref"`
		DependsOn []string `json:"dependsOn"`
	}
)

// writeSBOM writes the software bill of materials. It lists only the modules that are linked into
// the program.
func (b *build) writeSBOM(file string) error {
	text, err := json.MarshalIndent(b.billOfMaterials(), "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

func (b *build) billOfMaterials() bom {
	program := component{
		Type:    "application",
		Ref:     "scomconnector",
		Name:    "scomconnector",
		Version: b.version,
		Properties: []property{
			{"platform", b.goos + "/" + b.arch},
		},
	}
	program.Licenses = []license{{projectLicense}}
	var all []component
	needs := dependency{Ref: program.Ref}
	for _, m := range b.modules {
		c := moduleComponent(m)
		all = append(all, c)
		needs.DependsOn = append(needs.DependsOn, c.Ref)
	}
	return bom{
		Format:       "CycloneDX",
		Spec:         "1.5",
		Version:      1,
		Metadata:     bomMetadata{Timestamp: b.modTime.Format(time.RFC3339), Component: program},
		Components:   all,
		Dependencies: []dependency{needs},
	}
}

func moduleComponent(m module) component {
	purl := "pkg:golang/" + m.Path + "@" + m.Version
	c := component{
		Type:     "library",
		Ref:      purl,
		Name:     m.Path,
		Version:  m.Version,
		PURL:     purl,
		Licenses: []license{{m.spdxExpression()}},
	}
	if m.Sum != "" {
		c.Properties = []property{{"go.sum", m.Sum}} // CycloneDX has no field for this hash of the module's files
	}
	return c
}
