package importer

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/cmd/settings"
)

// AddServers appends SCOM consoles and LAMs, each given as a JSON object, to their lists in the
// settings in text. A list that text lacks is skipped. The rest of the text is unchanged.
func AddServers(text []byte, scom, moog []string) ([]byte, error) {
	v, fault := settings.ParseJSON("the settings", text)
	if fault != nil {
		return nil, errors.New(fault.String())
	}
	for list, elements := range map[string][]string{"ScomServers": scom, "MoogServers": moog} {
		listValue := v.Find("/" + list)
		if listValue == nil {
			continue
		}
		arr, ok := listValue.Value.(*hujson.Array)
		if !ok {
			return nil, fmt.Errorf("%s is not a list", list)
		}
		for _, e := range elements {
			element, err := hujson.Parse([]byte(e))
			if err != nil {
				return nil, fmt.Errorf("add to %s: %w", list, err)
			}
			settings.AppendElement(arr, element.Value)
		}
	}
	return v.Pack(), nil
}

// SecretFileName proposes a name for the file that will hold the secret of a key.
func SecretFileName(key string) string {
	return strings.Trim(unsafeFileNameChars.ReplaceAllString(key, "-"), "-")
}

var unsafeFileNameChars = regexp.MustCompile(`[^A-Za-z0-9]+`)
