// Package moogsoft fills in the moobot for an installation. The other files of this folder are copied to Moogsoft as they are.
package moogsoft
