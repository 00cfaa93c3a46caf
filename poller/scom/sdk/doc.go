// Package sdk answers like a web console of SCOM, for every version since 2012, through SCOM's SDK.
//
//	gateway := sdk.New(sdk.Config{Server: "scom1.contoso.com", Log: log})
//	defer gateway.Close()
//	http.Handle("/OperationsManager/", gateway)
//
// The SDK is made of .NET assemblies that come with SCOM's console, so a small program in C#,
// scomsdk.exe, speaks to it, and this package to that program: a line for each request and each row.
//
// The URLs, bodies and criteria are the web console's, which is itself a thin layer over the same
// SDK. So package scom reads and changes alerts in both ways with one client.
//
// # Processes
//
// A call to the SDK cannot be cancelled, and may never return. So each account has processes of its
// own, which can be killed: one for polls and one for everything about single alerts, since a close
// must not wait for a poll (account.go, bridge.go). Events and the lists of computers each get another.
//
// # Accounts
//
// SCOM decides who may log on. The gateway keeps no password: when a process has to be replaced, it
// ends the session, and the client logs on again by itself. What SCOM refused is not tried again for
// 45 seconds for anybody, so that callers who do not know of each other do not lock an account together.
//
// # What is not known
//
// None of this has met a real SCOM. The members that scomsdk.exe uses (scomsdk/members.cs) are those of
// Microsoft's assemblies of 2012 R2 and 2016, and Check resolves them in any other version. What is
// assumed about its exceptions is in failure.go.
package sdk
