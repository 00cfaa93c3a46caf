package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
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
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom"
)

// installFirstNode implements init --install.
func installFirstNode(ctx context.Context, t terminal, s *nodeInstaller, opts scaffold.Options, passwordFile string) error {
	if err := s.checkCanInstall(); err != nil {
		return err
	}
	if err := s.selectConnector(t, opts.Name); err != nil {
		return err
	}

	first, err := s.BeginFirstNode()
	if err != nil {
		return s.withFolderInUseHint(err)
	}
	first.NodeFileOf = members.NodeFileOf
	opts.Out, err = filepath.Abs(cmp.Or(opts.Out, s.serviceName+"-setup"))
	if err != nil {
		return err
	}
	opts.UserTypesPassword = promptsForPassword(t, passwordFile)

	oldCA := filepath.Join(opts.Out, joinfile.CAFileName)
	// Warn before the prompts. CheckOutputDir would fail only after the user has answered them.
	if _, err := os.Stat(oldCA); err == nil && first.Draft == nil && isTerminal(t.in) {
		fmt.Fprintf(t.err,
			"warning: %s is from an earlier installation: move its folder away first, or name another with --out\n", oldCA)
	}
	if err := chooseDraft(ctx, s, first, opts); err != nil {
		return err
	}
	if err := first.CheckOutputDir(opts.Out); errors.Is(err, pki.ErrExists) {
		return hintedError{err: err, hint: "nothing was changed. Name another folder with --out, or move that file away"}
	}

	passwords, err := readPasswords(t, passwordFile, first.Passwords())
	if err != nil {
		return err
	}

	node, err := first.Write(passwords)
	if err == nil {
		s.Printf("Wrote %s.", s.Dir)
		err = s.installService(ctx, node)
	}
	if err == nil {
		err = s.runDoctor(ctx, allCurrent)
	}
	if errors.Is(err, errDoctor) {
		return hintedError{
			err: err,
			hint: "the node was not started. Correct the password, the flags or " + filepath.Join(s.Dir,
				settings.ClusterFileName) +
				", and run this command again: with the same flags it keeps your edits. --force continues despite the failure",
		}
	}
	if err != nil {
		return err
	}
	return finishFirstNode(ctx, t, s, first, node, opts)
}

// chooseDraft resumes an unfinished installation, unless different flags are given, the imported
// file has changed, or the user wants to start over. Otherwise it drafts new settings.
func chooseDraft(ctx context.Context, s *nodeInstaller, first *install.FirstNode, opts scaffold.Options) error {
	flags := flagsFingerprint(opts)
	checksum := importChecksum(opts.Import, s.Dir)
	importEdited := checksum != "" && first.ImportSum != "" && checksum != first.ImportSum
	if first.Draft != nil && !importEdited {
		flagsMatch := flags == first.Flags || flags == flagsFingerprint(scaffold.Options{})
		if flagsMatch && !promptToStartOver(s, first, opts) {
			s.Printf("Continuing the unfinished installation in %s.", s.Dir)
			return nil
		}
	}

	var in io.Reader
	if isTerminal(s.term.in) {
		in = s.term.in
	}
	thisHost := opts.Primary
	if thisHost == "" {
		thisHost = install.LocalHostName()
	}
	opts.ReplacesUnfinishedInstall = first.Draft != nil
	opts.NeedsWindows = func(url string) bool { return scom.NeedsWindowsAuth(ctx, url) }
	draft, err := scaffold.NewDraft(opts, thisHost, in, s.term.out)
	if err != nil {
		return withScaffoldHint(err)
	}

	node, _ := settings.ParseNode("", draft.Nodes[0].Text, "") // NewDraft has validated the text
	if err := s.checkHost(node); err != nil {
		return err
	}
	for _, note := range draft.Notes {
		s.Printf("%s", note)
	}
	return first.UseDraft(flags, checksum, draft)
}

// importChecksum returns the SHA-256 of the imported file. It returns "" if the file cannot be
// read, or is the settings file that init wrote into dir.
func importChecksum(file, dir string) string {
	text, err := settings.ReadBounded(file, settings.MaxFileBytes)
	imported, _ := os.Stat(file)
	written, _ := os.Stat(filepath.Join(dir, settings.ClusterFileName))
	if err != nil || os.SameFile(imported, written) {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// flagsFingerprint encodes the flags from which the settings are made, so that two runs can be
// compared.
func flagsFingerprint(o scaffold.Options) string {
	text, _ := json.Marshal([]any{ // strings and numbers cannot fail to marshal
		o.Primary, o.Secondary, o.Witness, o.Etcd, o.Port, o.Scom, o.ScomUser, o.Lam, o.Api, o.Import,
		o.PollTime, o.LogConfig, fmt.Sprint(o.Answers),
	})
	// These flags stay outside the list, so that the fingerprint of an earlier release's unfinished
	// installation still matches.
	suffix := o.Auth + strings.Join(o.NoTokenFrom, ",")
	if o.NoHTTPS {
		suffix += " no-https"
	}
	return string(text) + suffix
}

// promptToStartOver reports whether the user wants to discard the earlier run's answers, for
// example to correct a typo. It prompts only on a terminal, and only if that run took the hosts or
// the account from prompts.
func promptToStartOver(s *nodeInstaller, first *install.FirstNode, o scaffold.Options) bool {
	noFlags := strings.HasPrefix(first.Flags, flagsFingerprint(scaffold.Options{}))
	typedAccount := flagsFingerprint(o) == first.Flags && o.ScomUser == "" && o.Import == ""
	hadPrompts := noFlags || typedAccount
	if !isTerminal(s.term.in) || !hadPrompts {
		return false
	}
	return !promptYesNo(s.term.in, s.term.out,
		"Keep the earlier answers, and the files in "+s.Dir+"? Answer n to correct a host or the account.", true)
}

func promptsForPassword(t terminal, file string) bool {
	return isTerminal(t.in) && (file == "" || file == "-")
}

// readPasswords returns the wanted passwords, keyed by their files. On a terminal it prompts for
// each. Otherwise the file or standard input has one line for each.
func readPasswords(t terminal, file string, wanted []install.Password) (map[string]string, error) {
	interactive := promptsForPassword(t, file)
	var lines []string
	if !interactive && len(wanted) > 0 {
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
	for i, password := range wanted {
		var err error
		switch {
		case interactive && password.Known:
			passwords[password.File], err = readSecretOnce(t, "", "Type "+password.What+", or Enter to keep it")
		case interactive:
			passwords[password.File], err = readSecretOnce(t, "", "Type "+password.What)
		case i < len(lines) && lines[i] != "":
			passwords[password.File], err = secretInput{file: file}.check(t, []byte(lines[i]))
		}
		if err != nil {
			return nil, err
		}
		if passwords[password.File] == "" && !password.Known {
			return nil, hintedError{err: errors.New(password.What + " is missing"), hint: passwordsHint(wanted)}
		}
	}
	return passwords, nil
}

func passwordsHint(wanted []install.Password) string {
	order := lists.Map(wanted, func(p install.Password) string { return p.What })
	return "nothing was changed. Without a terminal, --password-file FILE or standard input has one line for each of: " +
		strings.Join(order, "; ")
}

// finishFirstNode writes the files for the other machines, normally starts the node, and prints the
// files' passphrases. The files are written first, because the start cannot be undone.
func finishFirstNode(ctx context.Context,
	t terminal, s *nodeInstaller, first *install.FirstNode, node *settings.Node, opts scaffold.Options,
) error {
	files, err := first.WriteExports(node, opts.Name, opts.Out)
	if err != nil {
		return err
	}

	awaitsCutOver := first.Draft.Imported && !install.HasRun(node.DataDir)
	started := s.customDir == "" && !awaitsCutOver
	if started {
		if err := s.start(ctx); err != nil {
			return errors.Join(err, first.RemoveExports())
		}
	}

	result := s.result(node, started)
	result.Files = files
	if *s.asJSON {
		err = printJSON(t, result)
	} else {
		var text strings.Builder
		printExportedFiles(&text, files, s.commandStyle(), s.serviceName, settingsForAdvice(node).HasLAM())
		if file := node.Auth.ReadTokenFile; file != "" {
			fmt.Fprintf(&text, "\n%s\n", scaffold.ReadTokenAdvice(file))
		}
		s.printNextSteps(&text, node, started, awaitsCutOver)
		_, err = io.WriteString(t.out, text.String())
	}
	if err != nil {
		return err
	}

	if err := first.Finish(); err != nil || settingsForAdvice(node).HasDestination() {
		return err
	}
	return addFirstDestination(ctx, s, node, first.Draft.Destination, started)
}

// addFirstDestination runs "destination add", or prints that command. The installation is already
// finished, even if this step fails.
func addFirstDestination(ctx context.Context, s *nodeInstaller, local *settings.Node, typ string, started bool) error {
	style := s.commandStyle()
	command := style.Program + " destination add " + cmp.Or(typ, "TYPE") + style.NodeFlag
	if typ == "" || !started || !isTerminal(s.term.in) || *s.asJSON {
		fmt.Fprintf(s.term.out, "\nAlerts have no destination yet. Add one while the node is running:\n    %s\n", command)
		if started {
			return waitUntilJoined(ctx, local) // a script may run that command next
		}
		return nil
	}

	fmt.Fprintf(s.term.out,
		"\nThe node is installed. The next step adds the destination. If it fails or you cancel it, repeat only that step:\n    %s\n\n",
		command)
	if err := waitUntilJoined(ctx, local); err != nil {
		return err
	}
	root := newRootCommand(s.term)
	root.SetArgs([]string{"destination", "add", typ, "--node", local.Path})
	return root.Execute()
}

func printExportedFiles(
	w io.Writer, files []install.ExportedFile, style members.CommandStyle, serviceName string, hasLAM bool,
) {
	for _, file := range files {
		switch file.Kind {
		case string(joinfile.KindNode):
			fmt.Fprintf(w, "\nCopy %s to %s, and run there:\n    %s\n",
				file.Path, file.Host, style.JoinCommand(file.Path, file.Node))
		case string(joinfile.KindCA):
			fmt.Fprintf(w,
				"\nMove %s to a safe place off the nodes. It has the CA's key, which members add and cert renew need.\n", file.Path)
		case install.KindCACert:
			fmt.Fprintf(w, "\n%s\n", scaffold.TrustAdvice(file.Path, serviceName, hasLAM))
		case install.KindMoobot:
			fmt.Fprintf(w,
				"\nInstall the moobot %s in Moogsoft (docs/moogsoft.md). It closes alerts in SCOM through these nodes.\n",
				file.Path)
			fmt.Fprintln(w,
				"To retry closes while no node answers, also run it in Moogsoft's moolet Scheduler (scheduler.conf).")
		}
		if file.Passphrase != "" {
			fmt.Fprintf(w, "    passphrase: %s\n", file.Passphrase)
		}
		if file.Kind == string(joinfile.KindCA) {
			fmt.Fprintln(w, "\nThese passphrases are not stored anywhere: save them now.")
		}
	}
}
