package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/members"
	"scomconnector/cmd/setup/scaffold"
	"scomconnector/poller/scom"
)

// installFirst is init --install.
func installFirst(t terminal, s *setup, o scaffold.Options, passwordFile string) error {
	if err := s.allowed(); err != nil {
		return err
	}
	if err := s.locate(t, o.Name); err != nil {
		return err
	}
	first, err := s.BeginFirstNode()
	if err != nil {
		return s.occupied(err)
	}
	first.NodeFileOf = members.NodeFileOf
	o.Out, err = filepath.Abs(cmp.Or(o.Out, s.name+"-setup"))
	if err != nil {
		return err
	}
	o.TypesPassword = typesPassword(t, passwordFile)
	oldCA := filepath.Join(o.Out, joinfile.CAFileName)
	if _, err := os.Stat(oldCA); err == nil && first.Draft == nil && isTerminal(t.in) { // CheckOutputDir needs the answers
		fmt.Fprintf(t.err, "warning: %s is from an earlier installation: move its folder away first, or name another with --out\n", oldCA)
	}
	if err := chooseDraft(s, first, o); err != nil {
		return err
	}
	if err := first.CheckOutputDir(o.Out); errors.Is(err, pki.ErrExists) {
		return hintedError{err: err, hint: "nothing was changed. Name another folder with --out, or move that file away"}
	}
	passwords, err := askPasswords(t, passwordFile, first.Passwords())
	if err != nil {
		return err
	}
	node, err := first.Write(passwords)
	if err == nil {
		s.Printf("Wrote %s.", s.Dir)
		err = s.installService(node)
	}
	if err == nil {
		err = s.doctor(allCurrent)
	}
	if errors.Is(err, errDoctor) {
		return hintedError{
			err: err,
			hint: "the node was not started. Correct the password, the flags or " + filepath.Join(s.Dir, settings.ClusterFileName) +
				", and run this command again: with the same flags it keeps your edits. --force continues despite the failure",
		}
	}
	if err != nil {
		return err
	}
	return finishFirst(t, s, first, node, o)
}

// chooseDraft continues with the files of an unfinished run, unless the flags or the imported file say something else.
func chooseDraft(s *setup, first *install.FirstNode, o scaffold.Options) error {
	flags := describing(o)
	sum := importSum(o.Import, s.Dir)
	edited := sum != "" && first.ImportSum != "" && sum != first.ImportSum
	if first.Draft != nil && !edited && (flags == first.Flags || flags == describing(scaffold.Options{})) && !startsOver(s, first, o) {
		s.Printf("Continuing the unfinished installation in %s.", s.Dir)
		return nil
	}
	var in io.Reader
	if isTerminal(s.t.in) {
		in = s.t.in
	}
	thisHost := o.Primary
	if thisHost == "" {
		thisHost = install.LocalHostName()
	}
	o.Replaces = first.Draft != nil
	o.NeedsWindows = func(url string) bool { return scom.NeedsWindowsAuth(context.Background(), url) }
	draft, err := scaffold.NewDraft(o, thisHost, in, s.t.out)
	if err != nil {
		return explained(err)
	}
	node, _ := settings.ParseNode("", draft.Nodes[0].Text, "") // NewDraft has checked it
	if err := s.checkHost(node); err != nil {
		return err
	}
	for _, note := range draft.Notes {
		s.Printf("%s", note)
	}
	return first.UseDraft(flags, sum, draft)
}

// importSum is empty if the file cannot be read, or has been replaced by the settings that init wrote into dir.
func importSum(file, dir string) string {
	text, err := settings.ReadBounded(file, settings.MaxFileBytes)
	imported, _ := os.Stat(file)
	written, _ := os.Stat(filepath.Join(dir, settings.ClusterFileName))
	if err != nil || os.SameFile(imported, written) {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// describing are the flags that the settings are made from, in a form that can be compared.
func describing(o scaffold.Options) string {
	text, _ := json.Marshal([]any{ // of strings and numbers, which cannot fail
		o.Primary, o.Secondary, o.Witness, o.Etcd, o.Port, o.Scom, o.ScomUser, o.Lam, o.Api, o.Import, o.PollTime, o.LogConfig, fmt.Sprint(o.Answers),
	})
	later := o.Auth // outside the list, so that an unfinished installation of an earlier release continues
	if o.HTTPS {
		later += " https"
	}
	if o.ReadToken {
		later += " read-token"
	}
	return string(text) + later
}

// startsOver lets somebody who has mistyped an answer give it again.
func startsOver(s *setup, first *install.FirstNode, o scaffold.Options) bool {
	noFlags := strings.HasPrefix(first.Flags, describing(scaffold.Options{}))
	typedAccount := describing(o) == first.Flags && o.ScomUser == "" && o.Import == ""
	if !isTerminal(s.t.in) || !noFlags && !typedAccount {
		return false
	}
	return !promptYesNo(s.t.in, s.t.out, "Keep the earlier answers, and the files in "+s.Dir+"? Answer n to correct a host or the account.", true)
}

func typesPassword(t terminal, file string) bool {
	return isTerminal(t.in) && (file == "" || file == "-")
}

// askPasswords asks on a terminal for each password. A file or standard input has a line for each.
func askPasswords(t terminal, file string, wanted []install.Password) (map[string]string, error) {
	attended := typesPassword(t, file)
	var lines []string
	if !attended && len(wanted) > 0 {
		b, err := readSecretBytes(t, file, "")
		if err != nil {
			return nil, fmt.Errorf("read the password: %w", err)
		}
		lines = strings.Split(settings.DecodeSecret(b), "\n")
		if len(lines) > len(wanted) {
			return nil, hintedError{
				err:  fmt.Errorf("the input has %d lines instead of %d", len(lines), len(wanted)),
				hint: passwordsHint(wanted),
			}
		}
	}
	passwords := map[string]string{}
	for i, p := range wanted {
		var err error
		switch {
		case attended && p.Known:
			passwords[p.File], err = readSecretOnce(t, "", "Type "+p.What+", or Enter to keep it")
		case attended:
			passwords[p.File], err = readSecretOnce(t, "", "Type "+p.What)
		case i < len(lines) && lines[i] != "":
			passwords[p.File], err = secretInput{file: file}.check(t, []byte(lines[i]))
		}
		if err != nil {
			return nil, err
		}
		if passwords[p.File] == "" && !p.Known {
			return nil, hintedError{err: errors.New(p.What + " is missing"), hint: passwordsHint(wanted)}
		}
	}
	return passwords, nil
}

func passwordsHint(wanted []install.Password) string {
	var order []string
	for _, p := range wanted {
		order = append(order, p.What)
	}
	return "nothing was changed. Without a terminal, --password-file FILE or standard input has one line for each of: " + strings.Join(order, "; ")
}

// finishFirst writes the files for the other machines before the start, which cannot be taken back, and shows their passphrases after it.
func finishFirst(t terminal, s *setup, first *install.FirstNode, node *settings.Node, o scaffold.Options) error {
	files, err := first.WriteExports(node, o.Name, o.Out)
	if err != nil {
		return err
	}
	untilCutOver := first.Draft.Imported && !install.HasRun(node.DataDir)
	started := s.dir == "" && !untilCutOver
	if started {
		if err := s.start(); err != nil {
			return errors.Join(err, first.RemoveExports())
		}
	}
	result := s.result(node, started)
	result.Files = files
	if *s.asJSON {
		err = printJSON(t, result)
	} else {
		var text strings.Builder
		printExportedFiles(&text, files, s.commands(), s.name, settingsOf(node).HasLAM())
		if file := node.Auth.ReadTokenFile; file != "" {
			fmt.Fprintf(&text, "\n%s\n", scaffold.ReadTokenAdvice(file))
		}
		s.printState(&text, node, started, untilCutOver)
		_, err = io.WriteString(t.out, text.String())
	}
	if err != nil {
		return err
	}
	if err := first.Finish(); err != nil || settingsOf(node).HasDestination() {
		return err
	}
	return addFirstDestination(s, node, first.Draft.Destination, started)
}

// addFirstDestination runs destination add, or prints that command. The installation is finished by now, whatever becomes of this.
func addFirstDestination(s *setup, own *settings.Node, typ string, started bool) error {
	c := s.commands()
	command := c.Program + " destination add " + cmp.Or(typ, "TYPE") + c.NodeFlag
	if typ == "" || !started || !isTerminal(s.t.in) || *s.asJSON {
		fmt.Fprintf(s.t.out, "\nAlerts have no destination yet. Add one while the node is running:\n    %s\n", command)
		if started {
			return awaitJoined(own) // that command may be a script's next line
		}
		return nil
	}
	fmt.Fprintf(s.t.out, "\nThe node is installed. The next step adds the destination. If it fails or you cancel it, repeat only that step:\n    %s\n\n", command)
	fs := flag.NewFlagSet("", flag.ContinueOnError)
	add := addDestinationFlags(fs)
	if err := cmp.Or(fs.Set("node", own.Path), awaitJoined(own)); err != nil {
		return err
	}
	return add(s.t, typ)
}

func printExportedFiles(w io.Writer, files []install.ExportedFile, c members.CommandStyle, serviceName string, hasLAM bool) {
	for _, h := range files {
		switch h.Kind {
		case string(joinfile.KindNode):
			fmt.Fprintf(w, "\nCopy %s to %s, and run there:\n    %s\n", h.Path, h.Host, c.JoinCommand(h.Path, h.Node))
		case string(joinfile.KindCA):
			fmt.Fprintf(w, "\nMove %s to a safe place off the nodes. It has the CA's key, which members add and cert renew need.\n", h.Path)
		case install.KindCACert:
			fmt.Fprintf(w, "\n%s\n", scaffold.TrustAdvice(h.Path, serviceName, hasLAM))
		case install.KindMoobot:
			fmt.Fprintf(w, "\nInstall the moobot %s in Moogsoft (docs/moogsoft.md). It closes alerts in SCOM through these nodes.\n", h.Path)
			fmt.Fprintln(w, "To retry closes while no node answers, also run it in Moogsoft's moolet Scheduler (scheduler.conf).")
		}
		if h.Passphrase != "" {
			fmt.Fprintf(w, "    passphrase: %s\n", h.Passphrase)
		}
		if h.Kind == string(joinfile.KindCA) {
			fmt.Fprintln(w, "\nThese passphrases are not stored anywhere: save them now.")
		}
	}
}
