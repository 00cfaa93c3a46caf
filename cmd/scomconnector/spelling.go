package main

import (
	"cmp"
	"flag"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

// aliases are other spellings of commands and subcommands.
var aliases = []struct{ typed, means string }{
	{"restore", "join"},
	{"cert list", "cert show"},
	{"cursors list", "cursors show"},
	{"maintenance list", "maintenance show"},
	{"maintenance start", "maintenance enter"},
	{"maintenance end", "maintenance leave"},
	{"members list", "members"},
	{"outbox list", "outbox"},
}

// resolveAliases replaces an alias at the beginning of a command line, and turns a final /? (the
// Windows convention) into --help.
func resolveAliases(args []string) []string {
	if last := len(args) - 1; last >= 0 && args[last] == "/?" {
		args = append(args[:last:last], "--help")
	}
	for _, a := range aliases {
		if typed := strings.Fields(a.typed); slices.Equal(typed, args[:min(len(args), len(typed))]) {
			return append(strings.Fields(a.means), args[len(typed):]...)
		}
	}
	return args
}

// defaultFlags returns the flags function to use if no subcommand is given: the command's own, or
// else that of its listing subcommand. It returns nil if a subcommand is required.
func (c *command) defaultFlags() func(*flag.FlagSet) action {
	listing := resolveAliases([]string{c.name, "list"})
	for _, sub := range c.subcommands {
		if c.flags == nil && sub.name == listing[len(listing)-1] {
			return sub.flags
		}
	}
	return c.flags
}

// spellings returns the names and aliases of parent's subcommands, each followed by a tab and a
// description. For the top-level commands, parent is "".
func spellings(parent string, subs []command) (all []string) {
	for _, c := range subs {
		all = append(all, c.name+"\t"+collapseSpaces(cmp.Or(c.short, c.about)))
	}
	for _, a := range aliases {
		words := strings.Fields(a.typed)
		if last := len(words) - 1; strings.Join(words[:last], " ") == parent {
			all = append(all, words[last]+"\tthe same as "+a.means)
		}
	}
	return all
}

// otherSpellings lists the command's aliases for its help.
func (c *command) otherSpellings() string {
	var all []string
	for _, a := range aliases {
		if strings.Fields(a.means)[0] == c.name {
			all = append(all, a.typed+" = "+a.means)
		}
	}
	if c.flags == nil && c.defaultFlags() != nil {
		all = append(all, c.name+" = "+c.name+" list")
	}
	return strings.Join(all, ", ")
}

// didYouMean returns a suggestion to append to an error about an unknown word, or "" if no command
// resembles the word.
func didYouMean(word, parent string, subs []command) string {
	var names, suggestions []string
	for _, s := range spellings(parent, subs) {
		name, _, _ := strings.Cut(s, "\t")
		names = append(names, name)
		if len(word) >= 3 && strings.HasPrefix(name, strings.ToLower(word)) {
			suggestions = append(suggestions, name)
		}
	}

	// The word may be a subcommand that was typed without its command.
	for _, c := range subs {
		if slices.ContainsFunc(c.subcommands, func(sub command) bool { return sub.name == word }) {
			suggestions = append(suggestions, c.name+" "+word)
		}
	}

	if len(suggestions) == 0 {
		nearest, typos := normalise.NearestName(word, names)
		if typos > (len(nearest)+1)/4 {
			return ""
		}
		suggestions = []string{nearest}
	}
	return "; did you mean " + human.List(suggestions, "or") + "?"
}
