// Package service lets the operating system's service manager hold a node: systemd on Linux, the service control manager on
// Windows.
//
// Hold runs the node under the manager that has started this process, and tells it how the node is doing. System installs, removes,
// starts and stops the service. Each change to a machine is first worked out as a Plan, which can be printed instead: `service install
// --dry-run`. The plans are pure and are tested on every platform; only the code that carries them out differs.
package service
