package cli

import (
	"errors"
	"fmt"
	"strings"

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

// read returns the hosts, including those in the files.
func (f *hostsFlag) read() ([]string, error) {
	var hosts []string
	for _, value := range *f {
		path, isFile := strings.CutPrefix(value, "@")
		if !isFile {
			hosts = append(hosts, strings.Split(value, ",")...)
			continue
		}

		text, err := settings.ReadBounded(path, maxHostFileBytes)
		if err != nil {
			return nil, fmt.Errorf("--host: %w", err)
		}
		listed, err := hostname.Parse(string(settings.AsUTF8(text)))
		if err != nil {
			return nil, fmt.Errorf("--host: %s %w", path, err)
		}
		hosts = append(hosts, listed...)
	}

	hosts = hostname.Distinct(hosts)
	if err := hostname.NewList(hosts...).CheckSize(); err != nil {
		return nil, fmt.Errorf("--host: the list %w", err)
	}
	return hosts, nil
}
