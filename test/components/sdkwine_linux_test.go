package components

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// console gives this Windows what a program finds of SCOM's console: the registry's entry, and the SDK's folder. Wine's Windows has no
// .NET, so the scomsdk.exe next to the program is a relay to the real one, which runs under mono.
func (w *wine) console(built sdktest.Installation) {
	t := w.t
	t.Helper()
	const folder = `C:\Program Files\Microsoft System Center\Operations Manager\Console`
	sdk := filepath.Join(w.dir, "drive_c", "Program Files", "Microsoft System Center", "Operations Manager", "Console", "SDK Binaries")
	must(t, os.CopyFS(sdk, os.DirFS(built.Folder)))
	w.do("reg.exe", "add", `HKLM\SOFTWARE\Microsoft\System Center Operations Manager\12\Setup\Console`, "/v", "InstallDirectory", "/d", folder+`\`, "/f")
	w.build("scomsdk.exe", "scomconnector/test/sdkrelay")

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	must(t, os.WriteFile(filepath.Join(w.dir, "drive_c", "scomsdk.address"), []byte(l.Addr().String()), 0o600))
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer conn.Close()
				real := exec.Command(built.BridgeCommand[0], append(built.BridgeCommand[1:len(built.BridgeCommand):len(built.BridgeCommand)], built.Folder)...)
				real.Stdin, real.Stdout, real.WaitDelay = conn, conn, time.Second
				if err := real.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
					t.Logf("scomsdk.exe: %v", err)
				}
			})
		}
	})
}

// Everything that only a Windows with SCOM's console can do: agents without a gateway, the gateway as a service, and a node that logs on
// with the service's own account. All of it finds the SDK by itself.
func TestSCOMsSDKUnderWine_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	w := newWine(t)
	w.build("scomconnector.exe", "scomconnector/cmd/scomconnector")
	w.console(built)
	const program = `C:\scomconnector.exe`
	p := rig.NewTestbed(t, rig.TestbedOptions{
		ClusterSettings: rig.FastSettings + `"WinAuthOverride": true,`,
		SCOM:            scomtest.Options{Accounts: []scomtest.Account{{User: `CONTOSO\admin`, Password: "simulated", Role: "Administrator"}}},
	})
	service := sdktest.Serve(t, p.Group)
	service.SetAgents([]sdktest.Server{{Name: "ms1"}, {Name: "ms2"}}, []sdktest.Agent{{ID: "00000000-0000-0000-0000-000000000001", Name: "srv1", Primary: "ms1", Failover: []string{"ms2"}, Health: "Success"}})
	must(t, os.WriteFile(filepath.Join(w.dir, "drive_c", "password"), []byte("simulated\r\n"), 0o600))
	says := func(want string, args ...string) {
		t.Helper()
		if out, err := w.try(append([]string{program}, args...)...); !strings.Contains(out, want) {
			t.Errorf("%v: %v, without %q:\n%s", args, err, want, out)
		}
	}
	asAdmin := []string{"--user", `CONTOSO\admin`, "--password-file", `C:\password`}
	says("srv1   ms1", append([]string{"agents", "list", "--scom", service.Host}, asAdmin...)...)
	says("the account needs SCOM's role Administrators", "agents", "list", "--scom", service.Host) // this program's own is an Operator

	address := freeport.Reserve(t)
	says("Created a CA", "cert", "ca", "--out", `C:\ca`)
	says("Made cluster.crt", "cert", "issue", "--ca", `C:\ca`, "--node", "gateway", "--host", "127.0.0.1", "--out", `C:\ProgramData\scomconnector-gateway`)
	says("Start it: "+program+" service start --gateway", "service", "install", "--gateway", "--scom", service.Host, "--listen", address,
		"--cert", `C:\ProgramData\scomconnector-gateway\cluster.crt`, "--key", `C:\ProgramData\scomconnector-gateway\cluster.key`)
	w.awaitStart(program, "--gateway")
	says("srv1   ms1", append([]string{"agents", "list", "--url", "https://" + address, "--ca", `C:\ca\cluster-ca.crt`}, asAdmin...)...)
	says("Stopped.", "service", "stop", "--gateway")
	says("Removed.", "service", "uninstall", "--gateway")
	if log, err := os.ReadFile(filepath.Join(w.dir, "drive_c", "ProgramData", "scomconnector-gateway", "logs", "gateway.log")); err != nil || !strings.Contains(string(log), "gateway stopped") {
		t.Errorf("the gateway's log: %v\n%s", err, log)
	}

	file := filepath.Join(p.Procs[0].Dir, "SCOMConnectorConfig.json")
	p.WriteFile(file, rig.SCOMServersPattern.ReplaceAllLiteralString(string(p.ReadFile(file)),
		`"ScomServers": [{"ScomAddressHost": "`+service.Host+`", "Api": "sdk"}]`))
	says(`logon: only the service can log on as NT SERVICE\scomconnector`,
		"doctor", "--node", "Z:"+strings.ReplaceAll(filepath.Join(p.Procs[0].Dir, "node.json"), "/", `\`))
	w.do("sc.exe", "create", "scomconnector", "binPath=", program+" run --node Z:"+strings.ReplaceAll(filepath.Join(p.Procs[0].Dir, "node.json"), "/", `\`))
	w.awaitStart(program)
	arrives(p)
	says("Stopped.", "service", "stop")
}
