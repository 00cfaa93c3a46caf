package service

import (
	"context"
	"fmt"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"
	"golang.org/x/sys/windows/svc"
)

// stopMarkerKey returns the path of a registry key that exists from `service stop` until the next
// start by a person or a boot.
//
// Windows cannot cancel a restart that it has queued after a failure, so the restarted process
// finds the marker and exits. Disabling the service would also prevent the wanted starts, and a
// file would be lost when the node's folders are emptied.
func stopMarkerKey(name string) string {
	return `SYSTEM\CurrentControlSet\Services\` + name + `\Stopped`
}

// keepStopped stops the service and sets its stop marker. The marker is set only after the stop,
// because a node that keeps running must still be restarted after a crash.
func keepStopped(ctx context.Context, name string, s serviceController) error {
	if err := stopService(ctx, name, s); err != nil {
		return err
	}
	if err := setStopMarker(name); err != nil {
		return fmt.Errorf("%s has stopped, but if it failed in the last minute, a restart is queued: write HKLM\\%s: %w",
			name, stopMarkerKey(name), err)
	}
	return stopService(ctx, name, s) // a restart may have happened before the marker was set
}

// setStopMarker creates the marker and lets the service read and delete it, which its account could
// not do otherwise.
func setStopMarker(name string) error {
	sd, err := windows.SecurityDescriptorFromString("D:(A;;KA;;;SY)(A;;KA;;;BA)(A;;KRSD;;;" + serviceSID(name) + ")")
	if err != nil {
		return err
	}
	list, _, err := sd.DACL()
	if err != nil {
		return err
	}
	key, _, err := registry.CreateKey(registry.LOCAL_MACHINE, stopMarkerKey(name), registry.ALL_ACCESS)
	if err != nil {
		return err
	}
	defer key.Close() //nolint:errcheck // only a handle
	return windows.SetSecurityInfo(windows.Handle(key), windows.SE_REGISTRY_KEY, windows.DACL_SECURITY_INFORMATION, nil,
		nil, list, nil)
}

func clearStopMarker(name string) {
	_ = registry.DeleteKey(registry.LOCAL_MACHINE, stopMarkerKey(name)) // usually there is none
}

// staysStopped reports whether this process is a restart that was queued before `service stop`. Any
// other start clears the marker. It relies on Windows reporting a queued restart as the start
// reason, which has been verified only with a simulated service manager.
func (h *windowsService) staysStopped(name string) bool {
	if reason, err := h.startReason(); err != nil || reason&svc.StartReasonRestartOnFailure == 0 {
		clearStopMarker(name)
		return false
	}
	// A marker that the service cannot delete may be outdated.
	key, err := registry.OpenKey(registry.LOCAL_MACHINE, stopMarkerKey(name), windows.DELETE)
	return err == nil && key.Close() == nil
}
