package state

// ProbeSnapshot is the newest format of a snapshot.
const ProbeSnapshot = snapshotVersion
