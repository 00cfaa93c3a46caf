// Package joinfile reads and writes the encrypted files that carry a node to another machine: join
// files, backups, and the CA's file. The commands and the packages install and members use it.
// Start with File in joinfile.go.
//
// A file is a tar archive, encrypted by age with a passphrase, so `age -d FILE | tar x` opens it
// without this program. It has these entries:
//
//   - manifest.json: the format's version, the kind of file, and its node
//   - files/...: the node's folder, or the CA's
//   - outside/KEY: a file outside that folder that the settings name, such as outside/Tls.KeyFile
//
// The archive has no absolute paths. An outside file is stored under its settings key, so it can
// only be restored to the path that the settings give. Read verifies the whole file before it
// returns any of it.
package joinfile
