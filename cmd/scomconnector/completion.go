package main

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/system/logging"
)

var completionCommand = command{
	group: setUpGroup,
	name:  "completion",
	short: "print a shell completion script",
	about: `Prints the script with which a shell completes scomconnector's commands and flags. The Linux packages install it for
bash, zsh and fish.`,
	subcommands: []command{
		{
			name:  "bash",
			about: "for ~/.bashrc: source <(scomconnector completion bash)",
			flags: printScriptCommand(bashScript),
		},
		{
			name:  "zsh",
			about: "for ~/.zshrc, after compinit: source <(scomconnector completion zsh)",
			flags: printScriptCommand(zshScript),
		},
		{
			name:  "fish",
			about: "for ~/.config/fish/config.fish: scomconnector completion fish | source",
			flags: printScriptCommand(fishScript),
		},
		{
			name:  "powershell",
			about: "for $PROFILE: scomconnector completion powershell | Out-String | Invoke-Expression",
			flags: printScriptCommand(powershellScript),
		},
	},
	notes: `example: scomconnector completion bash > /etc/bash_completion.d/scomconnector`,
}

func printScriptCommand(script string) func(*flag.FlagSet) action {
	return func(*flag.FlagSet) action {
		return func(t terminal, _ string) error {
			_, err := io.WriteString(t.out, script)
			return err
		}
	}
}

// The scripts call the program for each completion, so they work with every version.
const (
	bashScript = `# bash completion for scomconnector
_scomconnector() {
  local cur=${COMP_WORDS[COMP_CWORD]} line
  COMPREPLY=()
  while IFS= read -r line; do
    case $line in
      :files) compopt -o filenames 2>/dev/null; mapfile -t COMPREPLY < <(compgen -f -- "$cur") ;;
      *) COMPREPLY+=("${line%%$'\t'*}") ;;
    esac
  done < <("${COMP_WORDS[0]}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -F _scomconnector scomconnector
`
	zshScript = `#compdef scomconnector
_scomconnector() {
  local line
  local -a found
  while IFS= read -r line; do
    if [[ $line == :files ]]; then
      _files
      return
    fi
    found+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
  done < <("${words[1]}" complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)
  _describe scomconnector found
}
if [[ ${funcstack[1]} == _scomconnector ]]; then
  _scomconnector "$@"
else
  compdef _scomconnector scomconnector
fi
`
	fishScript = `# fish completion for scomconnector
function __scomconnector_complete
    set -l words (commandline -opc) (commandline -ct)
    set -l found ($words[1] complete -- $words[2..-1] 2>/dev/null)
    if test "$found" = :files
        __fish_complete_path (commandline -ct)
    else
        printf '%s\n' $found
    end
end
complete -c scomconnector -f -a '(__scomconnector_complete)'
`
	powershellScript = `# PowerShell completion for scomconnector
Register-ArgumentCompleter -Native -CommandName scomconnector, scomconnector.exe -ScriptBlock {
  param($wordToComplete, $commandAst, $cursorPosition)
  $words = @($commandAst.CommandElements | Where-Object { $_.Extent.StartOffset -lt $cursorPosition } | ForEach-Object { $_.ToString() })
  $program = $words[0]
  $words = @($words | Select-Object -Skip 1)
  # PowerShell drops an empty last argument, so "=" is sent instead.
  if ($wordToComplete -eq '') { $words += '=' }
  & $program complete -- @words 2>$null | ForEach-Object {
    $value, $help = $_ -split [char]9, 2
    if ($value -ne ':files') {
      if (-not $help) { $help = $value }
      [System.Management.Automation.CompletionResult]::new($value, $value, 'ParameterValue', $help)
    }
  }
}
`
)

// completeFileNames is the candidate that makes the shell complete a file name.
const completeFileNames = ":files"

// printCompletions prints the completions of the last word, one to a line. A description may follow
// after a tab.
func printCompletions(t terminal, words []string) {
	if len(words) == 0 {
		return
	}
	last := len(words) - 1
	if words[last] == "=" { // the PowerShell script sends "=" for an empty word
		words[last] = ""
	}
	for _, c := range completionCandidates(words[:last], words[last]) {
		if strings.HasPrefix(c, words[last]) || c == completeFileNames {
			fmt.Fprintln(t.out, c)
		}
	}
}

// completionCandidates returns the words that may follow the typed words. word is the incomplete
// last word.
func completionCandidates(typed []string, word string) (all []string) {
	if len(typed) == 0 {
		return spellings("", commands())
	}
	if typed[0] == "help" {
		return append(spellings("", commands()), "all\tlist all commands")
	}

	afterCommand := len(typed) == 1
	typed = resolveAliases(typed)
	i := slices.IndexFunc(commands(), func(c command) bool { return c.name == typed[0] })
	if i < 0 {
		return nil
	}
	cmd := commands()[i]
	rest := typed[1:]
	if len(rest) > 0 {
		if i := slices.IndexFunc(cmd.subcommands, func(sub command) bool { return sub.name == rest[0] }); i >= 0 {
			cmd = cmd.subcommands[i]
			rest = rest[1:]
		}
	}

	fs := flag.NewFlagSet(cmd.name, flag.ContinueOnError)
	if flags := cmd.defaultFlags(); flags != nil {
		flags(fs)
	}
	if len(rest) > 0 {
		previous := rest[len(rest)-1]
		if f := fs.Lookup(strings.TrimLeft(previous, "-")); f != nil && strings.HasPrefix(previous, "-") && !isSwitch(f) {
			name, _ := flag.UnquoteUsage(f)
			return valueCandidates(name)
		}
	}

	if strings.HasPrefix(word, "-") {
		fs.VisitAll(func(f *flag.Flag) {
			name, usage := flag.UnquoteUsage(f)
			all = append(all, "--"+f.Name+"\t"+collapseSpaces(strings.TrimPrefix(usage, name+" ")))
		})
		return all
	}
	if afterCommand {
		all = spellings(cmd.name, cmd.subcommands)
	}
	return append(all, valueCandidates(strings.Trim(cmd.arg, "[]"))...)
}

// valueCandidates returns the completions for a value with the given placeholder in the help, such
// as FILE.
func valueCandidates(name string) []string {
	switch name {
	case "FILE", "DIR":
		return []string{completeFileNames}
	case "LEVEL":
		return logging.Levels
	case "all|monitors":
		return strings.Split(name, "|")
	case "OUTCOME":
		return slices.Concat(v1.Traces, slices.Sorted(maps.Keys(outcomeAliases)))
	}
	return nil
}

// isSwitch reports whether a flag has no value.
func isSwitch(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

func collapseSpaces(text string) string { return strings.Join(strings.Fields(text), " ") }
