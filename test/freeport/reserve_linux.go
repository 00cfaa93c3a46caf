package freeport

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// reservePort binds a socket, but never listens on it. Linux lets another socket bind to the same
// port and listen if both set SO_REUSEADDR, as Go and every server here do. It still treats the
// port as in use when it picks a port itself. See "ip_local_port_range" in ip(7), and
// inet_csk_find_open_port in the kernel.
func reservePort() (address string, release func(), err error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", nil, err
	}
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}),
	)
	bound, nameErr := unix.Getsockname(fd)
	if err = errors.Join(err, nameErr); err != nil {
		return "", nil, errors.Join(err, unix.Close(fd))
	}
	return fmt.Sprintf("127.0.0.1:%d", bound.(*unix.SockaddrInet4).Port), func() { _ = unix.Close(fd) }, nil
}
