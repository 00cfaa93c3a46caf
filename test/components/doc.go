// Package components tests the program and its installation packages together with third-party
// software.
//
// That software includes a browser, Prometheus, Alertmanager, ntfy, proxies, Apache with Kerberos, Mono
// for SCOM's SDK, systemd, Debian's package tools, Docker, Wine, and Rhino for the moobot. A plain
// "go test" skips most of these tests, because they take long, and CI leaves those that end in _Slow
// to "make full-check". A test is also skipped if its component is missing. With
// SCOMCONNECTOR_REAL=1 it fails instead.
package components
