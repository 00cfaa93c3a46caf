package components

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// fleet is machines with a fresh Debian, which a systemd of their own has booted, and one with the simulators.
type fleet struct {
	t       *testing.T
	name    string
	nodes   []string
	address map[string]string
	client  http.Client
}

func newFleet(t *testing.T, nodes ...string) *fleet {
	t.Helper()
	needDocker(t)
	fresh, err := freshDebian()
	if err != nil {
		t.Fatal(err)
	}
	program, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	s := &fleet{t: t, name: fmt.Sprintf("sctest-packages-%d", os.Getpid()), nodes: nodes, address: map[string]string{}, client: http.Client{Timeout: 300 * time.Millisecond}}
	t.Cleanup(s.end)
	s.sh("tar -C " + fresh + " -c . | docker import - " + s.name)
	s.sh("docker network create " + s.name)
	run := "docker run -d --network " + s.name + " --name " + s.name + "-%s --hostname %[1]s --network-alias %[1]s "
	s.sh(fmt.Sprintf(run, "simulators") + "-v " + program + ":/scomconnector:ro " + s.name + " /scomconnector demo --simulators 0.0.0.0")
	for _, node := range nodes {
		s.sh(fmt.Sprintf(run, node) + "--cgroupns host -v /sys/fs/cgroup:/sys/fs/cgroup:rw --tmpfs /run --tmpfs /tmp -e container=docker --stop-signal SIGRTMIN+3 " +
			"--security-opt seccomp=unconfined --security-opt apparmor=unconfined --cap-add SYS_ADMIN --cap-add SYS_NICE --cap-add NET_ADMIN --cap-add SYS_PTRACE " +
			s.name + " /usr/lib/systemd/systemd")
	}
	for _, machine := range append([]string{"simulators"}, nodes...) {
		s.address[machine] = s.sh("docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' " + s.name + "-" + machine)
	}
	for _, node := range nodes {
		rig.Await(t, node+" has booted", time.Minute, func() bool {
			out, _ := exec.Command("docker", "exec", s.name+"-"+node, "systemctl", "is-system-running").Output()
			return strings.HasPrefix(string(out), "running") || strings.HasPrefix(string(out), "degraded")
		})
	}
	return s
}

// end removes what the test has made, and nothing else.
func (s *fleet) end() {
	var names []string
	for _, machine := range append([]string{"simulators"}, s.nodes...) {
		names = append(names, s.name+"-"+machine)
		if s.t.Failed() {
			out, _ := exec.Command("docker", "exec", s.name+"-"+machine, "journalctl", "--no-pager", "-n", "40", "-u", "scomconnector").CombinedOutput()
			s.t.Logf("%s:\n%s", machine, out)
		}
	}
	for _, args := range [][]string{append([]string{"rm", "-f", "-v"}, names...), {"network", "rm", s.name}, {"rmi", "-f", s.name}} {
		if out, err := exec.Command("docker", args...).CombinedOutput(); err != nil {
			s.t.Logf("docker %v: %v\n%s", args, err, out)
		}
	}
}

func (s *fleet) sh(line string) string {
	s.t.Helper()
	out, err := exec.Command("bash", "-o", "pipefail", "-c", line).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out))
}

// on runs a line as root on a machine, in the home folder.
func (s *fleet) on(machine, line, input string) string {
	s.t.Helper()
	cmd := exec.Command("docker", "exec", "-i", "-w", "/root", s.name+"-"+machine, "bash", "-ec", line)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %s: %v\n%s", machine, line, err, out)
	}
	return string(out)
}

// typed runs a line of the manual on the first machine. There is no sshd: Docker copies and runs what scp and ssh would.
func (s *fleet) typed(line string) {
	s.t.Helper()
	words := strings.Fields(line)
	switch words[0] {
	case "scp": // scp -r FOLDER root@HOST:NEWFOLDER
		host, folder, _ := strings.Cut(strings.TrimPrefix(words[3], "root@"), ":")
		s.on(host, "! test -e "+folder, "") // or the copy would land in it
		s.sh(fmt.Sprintf("docker cp %s-%s:/root/%s - | docker exec -i %[1]s-%[4]s sh -c 'mkdir /tmp/copy && tar -C /tmp/copy --no-same-owner -x && mv /tmp/copy/* %[5]s'", s.name, s.nodes[0], words[2], host, folder))
	case "ssh": // ssh root@HOST COMMAND...
		s.on(strings.TrimPrefix(words[1], "root@"), strings.Join(words[2:], " "), "")
	default:
		line = strings.ReplaceAll(line, "scom1.contoso.com", "http://simulators:8080/OperationsManager")
		s.on(s.nodes[0], strings.ReplaceAll(line, "https://moog.contoso.com/", "http://simulators:8081/"), "simulated\n")
	}
}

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

// awaitArrived waits until more alerts have come, and none is missing.
func (s *fleet) awaitArrived(more int) (now tallied) {
	s.t.Helper()
	first := -1
	rig.Await(s.t, "alerts flow and none is missing", 90*time.Second, func() bool {
		_, body := s.get("simulators", ":8082/")
		if json.Unmarshal(body, &now) != nil {
			return false
		}
		if first < 0 {
			first = now.Events
		}
		return len(now.Missing) == 0 && now.Events >= first+more
	})
	return now
}

// leaderless is the longest time without a leader until stop is called.
func (s *fleet) leaderless() (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	longest := make(chan time.Duration, 1)
	go func() {
		var most time.Duration
		last := time.Now()
		for ctx.Err() == nil {
			if s.leader() != "" {
				most, last = max(most, time.Since(last)), time.Now()
			}
		}
		longest <- most
	}()
	return func() time.Duration { cancel(); return <-longest }
}

// upgraded installs a package on one machine after the other, the leader last, as the manual says.
func (s *fleet) upgraded(version string) {
	s.t.Helper()
	deb := packed(s.t, version, "deb")
	leader := s.leader()
	order := []string{}
	for _, node := range s.nodes {
		if node != leader {
			order = append(order, node)
		}
	}
	without := s.leaderless()
	for _, node := range append(order, leader) {
		s.sh("docker cp " + deb + " " + s.name + "-" + node + ":/root/next.deb")
		if said := s.on(node, "dpkg -i next.deb", ""); !strings.Contains(said, "Restarting scomconnector") {
			s.t.Errorf("%s: the package says\n%s", node, said)
		}
	}
	rig.Await(s.t, "somebody leads", time.Minute, func() bool { return s.leader() != "" })
	longest := without()
	now := s.awaitArrived(3)
	s.t.Logf("to %s: %d events, %d of them twice, none missing", version, now.Events, now.Duplicates)
	rig.CheckDuration(s.t, "the longest time without a leader", longest, 2*time.Second)
}

// From three fresh Debians to a pair with a witness that delivers, by the commands of the manual and nothing else. Then packages replace the
// program while alerts flow: by the last release's, and that by this one.
func TestAPairWithAWitnessFromPackages(t *testing.T) {
	needDocker(t)
	rig.Long(t)
	var commands []string
	for _, block := range rig.ReadManualPage(t, "docs/install.md").Blocks {
		if strings.Contains(block, "--witness") {
			commands = strings.Split(strings.TrimSpace(block), "\n")
		}
	}
	if len(commands) < 5 {
		t.Fatalf("the manual has no commands for a pair with a witness: %q", commands)
	}
	deb := packed(t, newerPackage, "deb")
	s := newFleet(t, "scomc1", "scomc2", "scomw")
	for _, node := range s.nodes {
		s.sh("docker cp " + deb + " " + s.name + "-" + node + ":/root/scomconnector.deb")
		s.on(node, "dpkg -i scomconnector.deb && ! systemctl is-active scomconnector && ! systemctl start scomconnector", "") // no settings yet
	}
	for _, line := range commands {
		s.typed(line)
	}
	rig.Await(t, "the Primary leads", time.Minute, func() bool { return s.leader() == "scomc1" })
	s.awaitArrived(3)
	s.upgraded(olderPackage)
	s.upgraded(newerPackage)
}
