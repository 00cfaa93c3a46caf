package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
)

// printManual prints the help of all commands as a man page.
func printManual(out io.Writer) error {
	var page bytes.Buffer
	fmt.Fprintf(&page, ".TH SCOMCONNECTOR 1 \"\" %q\n", "scomconnector "+version)
	page.WriteString(".SH NAME\nscomconnector \\- forward alerts from Microsoft SCOM to Moogsoft and other destinations\n" +
		".SH SYNOPSIS\n.B scomconnector\n.I COMMAND\n[flags]\n")
	var general bytes.Buffer
	printAllHelp(&general)
	writeVerbatimSection(&page, "DESCRIPTION", general.String())
	for _, c := range commands() {
		var help bytes.Buffer
		c.printHelp(&help)
		writeVerbatimSection(&page, "scomconnector "+c.name, help.String())
	}
	writeVerbatimSection(&page, "FILES", `/etc/scomconnector/node.json                   this node's settings
/etc/scomconnector/SCOMConnectorConfig.json    the cluster's settings at its first start
/etc/scomconnector/data                        its state and its log, unless node.json names another DataDir`)
	_, err := out.Write(page.Bytes())
	return err
}

// writeVerbatimSection writes a section that man does not reformat. Each line is escaped, because
// man reads a leading dot or apostrophe as a formatting request.
func writeVerbatimSection(b *bytes.Buffer, title, text string) {
	fmt.Fprintf(b, ".SH %s\n.nf\n", strings.ToUpper(title))
	escape := strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", "\\(ga", "^", `\(ha`, "~", `\(ti`)
	for line := range strings.Lines(text) {
		b.WriteString(`\&` + escape.Replace(strings.TrimRight(line, "\r\n")) + "\n")
	}
	b.WriteString(".fi\n")
}
