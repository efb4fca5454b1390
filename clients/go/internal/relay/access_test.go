// These tests verify the claims about the relay in SECURITY.md.

package relay

import (
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func requestFrom(t *testing.T, source netip.Addr, to *pod, request []byte) *net.TCPConn {
	conn := connect(t, source, at(to.address, peerPort))
	if conn != nil {
		_, _ = conn.Write(request)
	}
	return conn
}

// expectNoData accepts any end of the stream, because a write may already have consumed the reset.
func expectNoData(t *testing.T, conn *net.TCPConn) {
	t.Helper()
	if conn == nil {
		return
	}
	if data, err := io.ReadAll(conn); len(data) > 0 || os.IsTimeout(err) {
		t.Fatalf("received %q and the error %v", data, err)
	}
}

func TestThePeerPortAdmitsOnlyMembers(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	program := a.run(greet("secret"))
	request, outsider := encodeRequest(programPort, 0), newAddress()
	expectNoData(t, requestFrom(t, outsider, a, request))
	a.waitForLog(outsider.String() + ", which is not a known member")
	expectNoData(t, requestFrom(t, crashedMember, a, request))
	expectAll(t, requestFrom(t, b.address, a, request), "+secret")
	if count := program.accepted.Load(); count != 1 {
		t.Errorf("the program accepted %d connections", count)
	}
}

// A mesh proxy that forwards to the original destination gives every client the address of the pod itself.
func TestThePeerPortRefusesThePodsOwnAddress(t *testing.T) {
	a, _, _ := startGroup(t, Config{})
	a.run(greet("secret"))
	expectNoData(t, requestFrom(t, a.address, a, encodeRequest(programPort, 0)))
	a.waitForLog("If a service mesh is in use")
}

func TestSilentStrangersAreNotLoggedAndDoNotBlockMembers(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.run(greet("a"))
	var strangers []*net.TCPConn
	outsider := newAddress()
	for range 10 * maxStrangers {
		strangers = append(strangers, connect(t, outsider, at(a.address, peerPort)))
	}
	expectAll(t, b.client(), "a")
	for _, conn := range strangers {
		expectReset(t, conn)
	}
	waitFor(t, "the strangers to be dismissed", func() bool { return len(a.strangers) == 0 })
	a.log.mu.Lock()
	defer a.log.mu.Unlock()
	for message := range a.log.kinds {
		t.Errorf("logged %q", message)
	}
}

func TestAFormerMemberIsForgotten(t *testing.T) {
	member := newAddress()
	d := newDirectory("", newAddress(), nil)
	d.setMembers([]netip.Addr{member}, nil)
	if d.setMembers(nil, nil); !d.isMember(member) {
		t.Error("a terminating pod cannot deliver its connections")
	}
	d.members[member] = time.Now().Add(-formerMemberTime)
	if d.isMember(member) {
		t.Error("a former member is still admitted")
	}
	if peer, err := d.target(); err == nil {
		t.Errorf("connections are still sent to %v", peer.address)
	}
}

func TestTheAddressOfAMeshProxyIsNeverAMember(t *testing.T) {
	d := newDirectory("", netip.MustParseAddr("192.0.2.1"), nil)
	for _, text := range []string{"127.0.0.6", "::1", "::ffff:127.0.0.1"} {
		if d.parseAddress(text).IsValid() {
			t.Errorf("%s is accepted as the address of a member", text)
		}
	}
}

func TestThePeerPortDeliversOnlyToDeclaredPorts(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.run(echo)
	startServer(t, at(a.address, programPort+1), greet("secret"))
	for _, port := range []uint16{programPort + 1, frontPort, peerPort, 0} {
		expectAll(t, requestFrom(t, b.address, a, encodeRequest(port, 0)), string(statusUnknownPort))
	}
}

func TestThePeerPortClosesOtherProtocols(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.run(greet("secret"))
	request := encodeRequest(programPort, 0)
	wrongMagic := append([]byte("GET"), request[3:]...)
	for _, data := range [][]byte{wrongMagic, request[:requestSize-1]} {
		expectNoData(t, requestFrom(t, b.address, a, data))
	}
}

func TestALoopbackPodListensOnlyOnItsOwnAddress(t *testing.T) {
	a, _, _ := startGroup(t, Config{})
	for _, l := range []*listener{a.peerPort, a.entrances[0].listener} {
		if address := l.socket.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap(); address != a.address {
			t.Errorf("the relay listens on %v", address)
		}
	}
}

// inNamespace runs the calling test again in a private network namespace, and returns true in that process. There, the
// relay can listen on all addresses as it does in a pod.
func inNamespace(t *testing.T) bool {
	t.Parallel()
	if os.Getenv("RELAY_TEST_NAMESPACE") != "" {
		script := "ip link set lo up && ip address add 192.0.2.1/32 dev lo && ip address add 192.0.2.2/32 dev lo"
		if output, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return true
	}
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs ip")
	}
	command := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	command.Env = append(os.Environ(), "RELAY_TEST_NAMESPACE=1")
	command.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	switch output, err := command.CombinedOutput(); {
	case command.ProcessState == nil:
		t.Skipf("needs root to create network namespaces: %v", err)
	case err != nil:
		t.Fatalf("%v: %s", err, output)
	case strings.Contains(string(output), "--- SKIP"):
		t.Skipf("%s", output)
	}
	return false
}

var podIP, otherIP = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

func TestAProgramOnLoopbackIsUnreachable(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	p := startPod(t, podIP, Config{Wait: 100 * time.Millisecond})
	p.report(podIP, podIP, otherIP)
	p.acquire()
	p.SetReady(true)
	startServer(t, at(netip.MustParseAddr("127.0.0.1"), programPort), greet("secret"))
	for _, host := range []netip.Addr{podIP, netip.MustParseAddr("127.0.0.1")} {
		expectReset(t, connect(t, netip.Addr{}, at(host, frontPort)))
		peer := connect(t, otherIP, at(host, peerPort))
		_, _ = peer.Write(encodeRequest(programPort, 0))
		expectAll(t, peer, string(statusPortClosed))
	}
	p.waitForLog("never connects to loopback")
}

func TestNoClientAppearsToComeFromLoopback(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	p := startPod(t, podIP, Config{})
	p.acquire()
	p.SetReady(true)
	startServer(t, at(netip.IPv4Unspecified(), programPort), reportSource)
	expectAll(t, connect(t, netip.Addr{}, at(netip.MustParseAddr("127.0.0.1"), frontPort)), podIP.String())
}

func TestIPv6(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	self, other := netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("2001:db8::2")
	for _, address := range []netip.Addr{self, other} {
		if exec.Command("ip", "address", "add", address.String(), "dev", "lo", "nodad").Run() != nil {
			t.Skip("needs IPv6")
		}
	}
	leader := startPod(t, self, Config{})
	leader.run(reportSource)
	request := encodeRequest(programPort, 0)
	expectNoData(t, requestFrom(t, other, leader, request))
	leader.report(self, self, other)
	expectAll(t, requestFrom(t, other, leader, request), "+"+self.String())
	expectAll(t, connect(t, netip.Addr{}, at(podIP, frontPort)), self.String())

	// Without its own peer port, the relay can reach a stand-in for another pod in this namespace.
	leader.Exited()
	leader.peerPort.close()
	startServer(t, at(other, peerPort), func(conn *net.TCPConn) {
		_, _ = io.ReadFull(conn, make([]byte, requestSize))
		greet("+")(conn)
		reportSource(conn)
	})
	leader.report(other)
	expectAll(t, leader.client(), self.String())
}

func TestKeepsConnectingWhenTimeWaitOccupiesAllEphemeralPorts(t *testing.T) {
	if !inNamespace(t) {
		return
	}
	p := startPod(t, podIP, Config{Wait: 20 * time.Second})
	p.report(podIP, podIP)
	p.run(echo)
	if os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte("20000 20009"), 0) != nil {
		t.Skip("needs a writable /proc/sys")
	}
	for i := range uint16(50) {
		client, err := dial(p.ctx, otherIP, netip.AddrPortFrom(podIP, frontPort))
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		expectEcho(t, client)
		_ = client.CloseWrite()
		expectAll(t, client, "")
		client.Close()
	}
}
