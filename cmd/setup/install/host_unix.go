//go:build !windows

package install

import "os"

func hostname() (string, error) { return os.Hostname() }
