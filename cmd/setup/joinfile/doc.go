// Package joinfile reads and writes the encrypted files that carry a node to another machine: join files, backups, and the CA's file.
//
// A file is a tar archive, encrypted by age with a passphrase, so `age -d FILE | tar x` opens it without this program:
//
//	manifest.json   the format's version, the kind of file, and whose it is
//	files/...       the node's folder, or the CA's
//	outside/KEY     a file that the settings name outside of that folder, such as outside/Tls.KeyFile
//
// The archive has no absolute paths. An outside file is stored under its settings key, so it can only be restored to where the
// settings look for it. Read verifies the whole file before it returns any of it.
package joinfile
