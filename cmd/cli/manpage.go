package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

const manualFiles = `
# FILES
    /etc/scomconnector/node.json                 this node's settings
    /etc/scomconnector/SCOMConnectorConfig.json  the cluster's settings
    /etc/scomconnector/data                      its state and its log, unless node.json names another DataDir`

// writeManPages writes a man page for each command into dir. cobra reads the commands' texts as
// Markdown, so it converts them first, in place.
func writeManPages(root *cobra.Command, dir string) error {
	var overview strings.Builder
	printAllCommands(&overview, root)

	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, "[", `\[`).Replace
	visitCommands(root, func(cmd *cobra.Command) {
		paragraphs := strings.Split(cmd.Long, "\n\n")
		for i, paragraph := range paragraphs {
			paragraphs[i] = escape(paragraph)
			if isPreformatted(paragraph) {
				paragraphs[i] = codeBlock(paragraph)
			}
		}
		cmd.Long = strings.Join(paragraphs, "\n\n")

		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			// cobra prints a flag's default as its value. The usage already names the default.
			if placeholder, text := splitUsage(f); placeholder != "" {
				f.DefValue = escape(placeholder)
				f.Usage = escape(text)
			}
		})
	})
	root.Long = codeBlock(overview.String()) + "\n" + manualFiles
	root.DisableAutoGenTag = true
	return doc.GenManTree(root, &doc.GenManHeader{Source: "scomconnector " + version}, dir)
}

func codeBlock(text string) string { return "```\n" + strings.TrimRight(text, "\n") + "\n```" }
