// Package sdktest simulates SCOM's SDK, for tests of the code that uses it. It provides assemblies
// with those members of Microsoft's assemblies that scomsdk.exe uses, and the Data Access Service
// behind them. Each member has the same kind and types as in SCOM 2012 R2 and 2016, and calls the
// service wherever the real member calls the server. Each call takes time. Tests in cmd,
// poller/scom/sdk and test use it. Read service.go first.
//
//	service := sdktest.Serve(t, scomtest.New(scomtest.Options{}))
//	built := sdktest.Build(t)
//	gateway := sdk.New(sdk.Config{Server: service.Host, Folder: built.Folder, BridgeCommand: built.BridgeCommand})
//	service.SetFaults(sdktest.Faults{Request: "alerts", Hang: true})
//
// The assemblies are compiled with mcs and run under mono. They hold no alerts, but query the service,
// which runs in the test's process and serves a management group of package scomtest. So several
// processes see the same alerts, as do that group's simulated web consoles.
//
// As in Microsoft's assemblies, methods are inherited or overloaded, properties are hidden by others
// of the same name, and times are not marked as UTC. Where versions may differ, the simulator takes
// the more awkward reading: interfaces are implemented explicitly, the SDK prints to standard output,
// and some values are fetched, or fail, only when they are read.
//
// The sources are the public members of the assemblies of 2012 R2 and 2016, and Microsoft's reference
// for 2012, which begins with ManagementGroup.Connect:
// https://learn.microsoft.com/previous-versions/system-center/developer/bb424152%28v=msdn.10%29
package sdktest
