package components

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// fleet is machines with a fresh Debian, each booted by its own systemd, on a private network without a route out.
// The simulators run in the test's process, at that network's gateway address, so that a test can change and inspect them.
type fleet struct {
	*rig.Testbed // Group, LAM and AwaitAllDelivered; it has no processes

	t               *testing.T
	name            string // of the image and the network, and the prefix of the containers
	gateway         string
	scomURL, lamURL string   // for init's --scom and --lam
	nodes           []string // the machines that run, in the order of their boot
	address         map[string]string
	client          http.Client
}

// newFleet starts the simulators and boots the machines. Nothing is installed on them yet.
func newFleet(t *testing.T, machines ...string) *fleet {
	t.Helper()
	needDocker(t)
	fresh, err := freshDebian()
	if err != nil {
		t.Fatal(err)
	}
	s := &fleet{
		t: t, name: fmt.Sprintf("sctest-%d-%s", os.Getpid(), strings.ToLower(t.Name())),
		address: map[string]string{}, client: http.Client{Timeout: 2 * time.Second},
	}
	t.Cleanup(s.end)
	s.sh("tar -C " + fresh + " -c . | docker import - " + s.name)
	s.sh("docker network create --internal " + s.name)
	s.gateway = s.sh("docker network inspect -f '{{(index .IPAM.Config 0).Gateway}}' " + s.name)

	s.Testbed = &rig.Testbed{T: t, Receiver: publishertest.New(publishertest.Options{})}
	s.Group, s.scomURL = s.newSCOM(scomtest.Options{})
	lam := s.listen()
	s.Receiver.Serve(lam)
	t.Cleanup(s.Receiver.Close)
	s.lamURL = "http://" + lam.Addr().String() + "/events/scom_lam"

	s.boot(machines...)
	return s
}

// listen opens a port that the machines reach.
func (s *fleet) listen() net.Listener {
	s.t.Helper()
	ln, err := net.Listen("tcp", net.JoinHostPort(s.gateway, "0"))
	if err != nil {
		s.t.Fatal(err)
	}
	return ln
}

// newSCOM starts a management group with a web console.
func (s *fleet) newSCOM(o scomtest.Options) (group *scomtest.Group, url string) {
	s.t.Helper()
	group = scomtest.New(o)
	console, ln := group.Console(scomtest.ConsoleOptions{}), s.listen()
	console.Serve(ln)
	s.t.Cleanup(console.Close)
	return group, "http://" + ln.Addr().String() + "/OperationsManager"
}

// withoutDiskSync is a seccomp profile under which flushing a file succeeds at once. The machines share one disk with
// all other tests, where a flush can take so long that a node gives up. No machine boots twice, so none needs it.
const withoutDiskSync = `{"defaultAction": "SCMP_ACT_ALLOW",
	"syscalls": [{"names": ["fsync", "fdatasync", "sync", "syncfs"], "action": "SCMP_ACT_ERRNO", "errnoRet": 0}]}`

// boot adds fresh machines. One may have the name of a machine that was destroyed.
func (s *fleet) boot(machines ...string) {
	s.t.Helper()
	profile := filepath.Join(s.t.TempDir(), "seccomp.json")
	s.WriteFile(profile, withoutDiskSync)
	for _, machine := range machines {
		s.nodes = append(s.nodes, machine)
		s.sh(fmt.Sprintf("docker run -d --network %s --name %s --hostname %s --network-alias %[3]s ", s.name, s.container(machine), machine) +
			"--cgroupns host -v /sys/fs/cgroup:/sys/fs/cgroup:rw --tmpfs /run --tmpfs /tmp -e container=docker --stop-signal SIGRTMIN+3 " +
			"--security-opt seccomp=" + profile + " --security-opt apparmor=unconfined " +
			"--cap-add SYS_ADMIN --cap-add SYS_NICE --cap-add NET_ADMIN --cap-add SYS_PTRACE " +
			s.name + " /usr/lib/systemd/systemd")
		s.address[machine] = s.sh("docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' " + s.container(machine))
	}
	for _, machine := range machines {
		rig.Await(s.t, machine+" has booted", time.Minute, func() bool {
			state, _ := s.try(machine, "systemctl is-system-running --wait", "")
			return strings.HasPrefix(state, "running") || strings.HasPrefix(state, "degraded")
		})
	}
}

// destroy ends a machine without warning, with its disk.
func (s *fleet) destroy(machine string) {
	s.t.Helper()
	s.sh("docker rm -f -v " + s.container(machine))
	s.nodes = slices.DeleteFunc(s.nodes, func(m string) bool { return m == machine })
}

func (s *fleet) container(machine string) string { return s.name + "-" + machine }

// end removes what the test has made, and nothing else.
func (s *fleet) end() {
	remove := []string{"rm", "-f", "-v"}
	for _, machine := range s.nodes {
		remove = append(remove, s.container(machine))
		if s.t.Failed() {
			out, _ := s.try(machine, "journalctl --no-pager -n 20 -u 'scomconnector*'; tail -n 30 /etc/scomconnector*/data/logs/scomconnector.log", "")
			s.t.Logf("%s:\n%s", machine, out)
		}
	}
	for _, args := range [][]string{remove, {"network", "rm", s.name}, {"rmi", "-f", s.name}} {
		if out, err := exec.Command("docker", args...).CombinedOutput(); err != nil {
			s.t.Logf("docker %v: %v\n%s", args, err, out)
		}
	}
}

// sh runs a line on the machine that tests.
func (s *fleet) sh(line string) string {
	s.t.Helper()
	out, err := exec.Command("bash", "-o", "pipefail", "-c", line).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out))
}

// try runs a line as root on a machine, in the home folder. The machines have no sudo, so a leading one is dropped.
func (s *fleet) try(machine, line, input string) (string, error) {
	cmd := exec.Command("docker", "exec", "-i", "-w", "/root", s.container(machine), "bash", "-ec", strings.TrimPrefix(line, "sudo "))
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// on is try for a line that has to succeed.
func (s *fleet) on(machine, line, input string) string {
	s.t.Helper()
	out, err := s.try(machine, line, input)
	if err != nil {
		s.t.Fatalf("%s: %s: %v\n%s", machine, line, err, out)
	}
	return out
}

// installPackage installs or upgrades the package on a machine, and returns what it says.
func (s *fleet) installPackage(machine, version string) string {
	s.t.Helper()
	deb, err := os.ReadFile(packed(s.t, version, "deb"))
	if err != nil {
		s.t.Fatal(err)
	}
	return s.on(machine, "cat > /tmp/scomconnector.deb && dpkg -i /tmp/scomconnector.deb", string(deb))
}

// carry copies a file or folder into the home folder of another machine, as scp would.
func (s *fleet) carry(from, path, to string) {
	s.t.Helper()
	s.on(to, "tar --no-same-owner -x", s.on(from, fmt.Sprintf(`tar -C "$(dirname %s)" -c "$(basename %[1]s)"`, path), ""))
}

// accessFlags are the flags of init that let the test ask the machines by their IP addresses.
func (s *fleet) accessFlags() string { return " --no-https --no-token-from " + s.gateway }

// get asks a machine for a port and path, such as ":8085/leader". The code is 0 if it does not answer.
func (s *fleet) get(machine, path string) (int, []byte) {
	resp, err := s.client.Get("http://" + s.address[machine] + path)
	if err != nil {
		return 0, nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil
	}
	return resp.StatusCode, body
}

// status is that of the node on the usual port; zero if it does not answer.
func (s *fleet) status(machine string) (status v1.Status) {
	if _, body := s.get(machine, ":8085/api/v1/status"); json.Unmarshal(body, &status) != nil {
		return v1.Status{}
	}
	return status
}

// leader asks all nodes at once; empty: none leads.
func (s *fleet) leader() string {
	found := make(chan string, len(s.nodes))
	var wg sync.WaitGroup
	for _, node := range s.nodes {
		wg.Go(func() {
			if code, _ := s.get(node, ":8085/leader"); code == http.StatusOK {
				found <- node
			}
		})
	}
	wg.Wait()
	close(found)
	return <-found
}

// awaitVoters waits until the leader has so many voters in contact, and returns its machine.
func (s *fleet) awaitVoters(n int) (leader string) {
	s.t.Helper()
	rig.Await(s.t, fmt.Sprintf("a leader with %d voters", n), time.Minute, func() bool {
		if leader = s.leader(); leader == "" {
			return false
		}
		voters := slices.DeleteFunc(s.status(leader).Members, func(m v1.Member) bool { return !m.Voter || m.Fault != "" })
		return len(voters) == n
	})
	return leader
}

// startFlow raises, repeats and closes alerts until awaitNoneLost.
func (s *fleet) startFlow() {
	s.StopFlow = rig.StartFlow(s.Group)
	s.t.Cleanup(s.StopFlow)
}

// awaitDelivery waits until an alert that is raised now has arrived, and returns its id.
func (s *fleet) awaitDelivery() string {
	s.t.Helper()
	id := strings.ToLower(s.Group.Raise(rig.NewAlert("probe")))
	rig.Await(s.t, "a new alert arrives", time.Minute, func() bool { _, ok := s.Receiver.Latest(id); return ok })
	return id
}

// awaitNoneLost ends the flow, and waits until the LAM has the last state of every alert.
func (s *fleet) awaitNoneLost() {
	s.t.Helper()
	s.StopFlow()
	s.AwaitAllDelivered(time.Minute)
	counts := s.Receiver.Counts()
	s.t.Logf("%d events, %d of them twice, none missing", counts.Events, counts.Duplicates)
}

// checkRepeatedBatches allows one repeated batch for each election but the planned ones, which follow a start or an orderly stop.
// It counts the elections, because a busy machine adds some, and batches, because their size depends on the moment.
func (s *fleet) checkRepeatedBatches(leader string, planned int) {
	s.t.Helper()
	type version struct {
		id, modified string
		state        int
	}
	lastRequest, repeated := map[version]int{}, map[int]int{}
	for _, e := range s.Receiver.Received() {
		v := version{e.ExternalID, e.LastModified, e.ResolutionState}
		if request, again := lastRequest[v]; again {
			repeated[request]++
		}
		lastRequest[v] = e.Request
	}
	var term uint64
	rig.Await(s.t, leader+" names its term", time.Minute, func() bool { term = s.status(leader).Term; return term > 0 })
	unplanned := int(term) - 1 - planned // a new cluster has term 1 before its first election
	s.t.Logf("%d unplanned elections; repeated events by request: %v", unplanned, repeated)
	if len(repeated) > max(unplanned, 0) {
		s.t.Errorf("%d batches came twice after %d unplanned elections", len(repeated), unplanned)
	}
}
