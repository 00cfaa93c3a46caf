package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/hostname"
)

// maxHostFileBytes allows for an export of all properties of as many servers as a mute may have.
const maxHostFileBytes = 8 << 20

// hostsFlag holds the values of --host. Each is a host, several with commas between them, or @FILE.
type hostsFlag []string

func (f *hostsFlag) Type() string   { return repeatableType }
func (f *hostsFlag) String() string { return strings.Join(*f, ",") }

// Set rejects an empty value, so that a script's unset variable cannot widen the mute.
func (f *hostsFlag) Set(value string) error {
	if strings.TrimSpace(strings.TrimPrefix(value, "@")) == "" {
		return errors.New("it is empty")
	}
	*f = append(*f, value)
	return nil
}

// hostSources holds the values of --host, with the files read. Only the node has SCOM's list of
// computers, which shows where the hosts in a file are.
type hostSources struct {
	typed []string
	files []hostFile
}

type hostFile struct {
	path  string
	table hostname.Table
}

func (f *hostsFlag) read() (sources hostSources, err error) {
	for _, value := range *f {
		path, isFile := strings.CutPrefix(value, "@")
		if !isFile {
			sources.typed = append(sources.typed, strings.Split(value, ",")...)
			continue
		}

		text, err := settings.ReadBounded(path, maxHostFileBytes)
		if err != nil {
			return sources, fmt.Errorf("--host: %w", err)
		}
		table, err := hostname.ReadTable(string(settings.AsUTF8(text)))
		if err != nil {
			return sources, fmt.Errorf("--host: %s %w", path, err)
		}
		sources.files = append(sources.files, hostFile{path: path, table: table})
	}
	return sources, nil
}

// hosts returns all hosts. It prints which column of each file it has used, and which lines it has not.
func (s hostSources) hosts(ctx context.Context, t terminal, n *nodeClient, column string) ([]string, error) {
	var nodeErr error
	listComputers := sync.OnceValue(func() (names []string) {
		names, nodeErr = n.Computers(ctx)
		return names
	})

	hosts := s.typed
	for _, file := range s.files {
		selection, err := file.table.Hosts(column, listComputers)
		switch {
		case err != nil && nodeErr != nil:
			return nil, nodeErr
		case errors.Is(err, hostname.ErrSeveralColumns):
			return nil, usageError{fmt.Errorf("--host: %s %w: choose one with --column", file.path, err)}
		case err != nil:
			return nil, usageError{fmt.Errorf("--host: %s %w", file.path, err)}
		}
		if selection.Heading != "" {
			fmt.Fprintf(t.err, "note: %s has its hosts below the heading %q\n", file.path, clip(selection.Heading, 60))
		}
		if selection.Warning != "" {
			fmt.Fprintf(t.err, "warning: %s %s\n", file.path, selection.Warning)
		}
		hosts = append(hosts, selection.Hosts...)
	}

	hosts = hostname.Distinct(hosts)
	if err := hostname.NewList(hosts...).CheckSize(); err != nil {
		return nil, usageError{fmt.Errorf("--host: the list %w", err)}
	}
	return hosts, nil
}
