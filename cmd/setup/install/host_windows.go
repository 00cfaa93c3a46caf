package install

import "golang.org/x/sys/windows"

// hostname includes the domain, which neither os.Hostname nor a look-up of the short name gives on Windows.
func hostname() (string, error) {
	var name [256]uint16 // the limit of DNS
	size := uint32(len(name))
	err := windows.GetComputerNameEx(windows.ComputerNamePhysicalDnsFullyQualified, &name[0], &size)
	return windows.UTF16ToString(name[:]), err
}
