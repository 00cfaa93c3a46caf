// Package service runs a node under the operating system's service manager: systemd on Linux, and
// the service control manager on Windows. The command line, the daemon, the setup packages and the
// checks of the settings call it. Read service.go first.
//
// Run runs the node under the manager that started this process, and reports the node's state to
// that manager. Manager installs, removes, starts and stops the service. An installation or removal
// is first computed as a Plan, which `service install --dry-run` prints instead of executing.
// Computing a plan changes nothing, and is tested on every platform; only the code that executes a
// plan is specific to a platform.
package service
