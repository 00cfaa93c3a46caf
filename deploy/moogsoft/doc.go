// Package moogsoft fills in the moobot, AlertMgr.js, with the addresses and token of an
// installation. The code is in moobot.go. The .conf files in this folder are for Moogsoft, and this
// package does not use them.
package moogsoft
