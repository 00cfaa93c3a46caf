package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
)

// printManual prints the man page: the help of all commands, in the form that man reads.
func printManual(out io.Writer) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, ".TH SCOMCONNECTOR 1 \"\" %q\n", "scomconnector "+version)
	b.WriteString(".SH NAME\nscomconnector \\- forward alerts from Microsoft SCOM to Moogsoft and other destinations\n" +
		".SH SYNOPSIS\n.B scomconnector\n.I COMMAND\n[flags]\n")
	var general bytes.Buffer
	printAllHelp(&general)
	literal(&b, "DESCRIPTION", general.String())
	for _, c := range commands() {
		var help bytes.Buffer
		c.printHelp(&help)
		literal(&b, "scomconnector "+c.name, help.String())
	}
	literal(&b, "FILES", `/etc/scomconnector/node.json                   this node's settings
/etc/scomconnector/SCOMConnectorConfig.json    the cluster's settings at its first start
/etc/scomconnector/data                        its state and its log, unless node.json names another DataDir`)
	_, err := out.Write(b.Bytes())
	return err
}

// literal writes a section whose lines stay as they are. Lines that begin with a dot or an apostrophe would be orders to man.
func literal(b *bytes.Buffer, title, text string) {
	fmt.Fprintf(b, ".SH %s\n.nf\n", strings.ToUpper(title))
	escape := strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", "\\(ga", "^", `\(ha`, "~", `\(ti`)
	for line := range strings.Lines(text) {
		b.WriteString(`\&` + escape.Replace(strings.TrimRight(line, "\r\n")) + "\n")
	}
	b.WriteString(".fi\n")
}
