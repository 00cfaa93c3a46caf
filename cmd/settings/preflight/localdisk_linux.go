package preflight

import (
	"slices"

	"golang.org/x/sys/unix"
)

// localFileSystems lists the types of file system that are not shared between machines.
var localFileSystems = []int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC,
	unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC}

// onLocalDisk reports whether the folder is certainly not on a network share.
func onLocalDisk(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && slices.Contains(localFileSystems, int64(fs.Type)) //nolint:unconvert // an int32 on some machines
}
