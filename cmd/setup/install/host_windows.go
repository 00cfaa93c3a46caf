package install

import "golang.org/x/sys/windows"

// hostname returns the machine's name with its domain. On Windows, neither os.Hostname nor a DNS
// query for the short name includes the domain.
func hostname() (string, error) {
	var name [256]uint16 // the limit of DNS
	size := uint32(len(name))
	err := windows.GetComputerNameEx(windows.ComputerNamePhysicalDnsFullyQualified, &name[0], &size)
	return windows.UTF16ToString(name[:]), err
}
