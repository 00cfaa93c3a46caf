// Package gateway serves SCOM's SDK to nodes on other machines, such as those on Linux, as if it were a
// web console of SCOM.
//
// It runs on a machine that has the SDK: a management server, or one with SCOM's console. It keeps no
// account of its own: SCOM is asked as the account that logs on to the gateway.
package gateway
