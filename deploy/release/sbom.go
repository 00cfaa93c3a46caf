package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"
)

// cyclonedx is the tool that writes bills of materials.
const cyclonedx = "github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0"

// writeSBOM writes the software bill of materials. It lists only the modules that are linked into
// the program.
func (b *build) writeSBOM(ctx context.Context, file string) error {
	err := runTool(ctx, cyclonedx, nil, "bin", "-json", "-std", "-noserial", "-short-purls", "-version", b.version,
		"-output", file, b.program)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var bill map[string]any
	if err := json.Unmarshal(text, &bill); err != nil {
		return err
	}

	// The time and the checksums of the tool's own executable would differ between machines.
	metadata := bill["metadata"].(map[string]any)
	metadata["timestamp"] = b.modTime.Format(time.RFC3339)
	delete(metadata, "tools")

	setLicense(metadata["component"].(map[string]any), projectLicense)
	for _, component := range bill["components"].([]any) {
		if err := b.completeComponent(component.(map[string]any)); err != nil {
			return err
		}
	}

	text, err = json.MarshalIndent(bill, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

// completeComponent adds a module's licence. The tool's own detection misses some licences, and
// takes that of Go for BSD-Source-Code.
func (b *build) completeComponent(component map[string]any) error {
	if component["name"] == "std" { // Go's database of vulnerabilities calls it stdlib
		std := b.modules[0]
		component["name"] = std.Path
		component["version"] = std.Version
		component["purl"] = "pkg:golang/" + std.Path + "@" + std.Version
	}
	i := slices.IndexFunc(b.modules, func(m module) bool { return m.Path == component["name"] })
	if i < 0 {
		return fmt.Errorf("the licence of %s is unknown", component["name"])
	}
	setLicense(component, b.modules[i].spdxExpression())
	return nil
}

func setLicense(component map[string]any, expression string) {
	component["licenses"] = []map[string]string{{"expression": expression}}
}
