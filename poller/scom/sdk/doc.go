// Package sdk emulates SCOM's web console on top of SCOM's SDK, for every version since 2012.
// Package cmd/tools/gateway serves it, and other packages in cmd use it too. Read gateway.go first.
//
//	gateway := sdk.New(sdk.Config{Server: "scom1.contoso.com", Log: log})
//	defer gateway.Close()
//	http.Handle("/OperationsManager/", gateway)
//
// The SDK consists of .NET assemblies that come with SCOM's console. A small C# program,
// scomsdk.exe, calls them. This package runs that program as a helper process (the bridge). Each
// request to it, and each row of its response, is one line of text.
//
// The URLs, bodies and criteria are those of the web console, which is itself a thin layer over the
// same SDK. So package scom needs only one client to read and change alerts in both ways.
//
// # Processes
//
// A call to the SDK cannot be cancelled, and may never return. So each account has its own
// processes, which can be killed. One serves polls, and another serves requests about single
// alerts, since a close must not wait for a poll (account.go, bridge.go). Events, the lists of
// computers and the listings of the open alerts each get a further process.
//
// # Accounts
//
// SCOM decides who may log on. The gateway keeps no password. When a process has to be replaced,
// the gateway ends the session, and the client logs on again by itself. Credentials that SCOM has
// rejected are not tried again for 15 seconds, for any caller. Otherwise independent callers could
// together lock the account out.
//
// # What is not known
//
// This package has not been tested against a real SCOM. The SDK members that scomsdk.exe uses
// (scomsdk/members.cs) come from Microsoft's assemblies of 2012 R2 and 2016, and Check resolves
// them in any other version. The assumptions about the SDK's exceptions are in failure.go.
package sdk
