// This file provides pods on loopback addresses, each with a relay and a fake sidecar.

package relay

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// The ports are outside the ephemeral range, and each pod has an address that no other test or process uses.
const (
	frontPort   = 21400
	peerPort    = 21401
	programPort = 21880
	patience    = time.Minute
)

// TestMain runs more tests at once than there are CPUs, because most of them only wait.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "12")
	os.Exit(m.Run())
}

var addressCount atomic.Uint32

// crashedMember is a disconnected member of every group.
var crashedMember = newAddress()

func newAddress() netip.Addr {
	n := uint32(os.Getpid()%16000+256)<<10 + addressCount.Add(1)%1024
	return netip.AddrFrom4([4]byte{127, byte(n >> 16), byte(n >> 8), byte(n)})
}

func at(address netip.Addr, port uint16) string { return netip.AddrPortFrom(address, port).String() }

func waitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

type pod struct {
	*Relay
	t         *testing.T
	address   netip.Addr
	sidecar   *httptest.Server
	isExpired atomic.Bool

	mu      sync.Mutex
	output  string
	leader  netip.Addr
	members []netip.Addr
	index   int
	changed chan struct{}
}

func startPod(t *testing.T, address netip.Addr, config Config) *pod {
	t.Helper()
	p := &pod{t: t, address: address, changed: make(chan struct{})}
	p.sidecar = httptest.NewServer(http.HandlerFunc(p.serveSidecar))
	t.Cleanup(p.sidecar.Close)
	if config.Routes == nil {
		config.Routes = []Route{{From: frontPort, To: programPort}}
	}
	if config.Wait == 0 {
		config.Wait = patience
	}
	config.PeerPort, config.PodIP, config.SidecarURL = peerPort, address.String(), p.sidecar.URL
	config.Logf = func(format string, values ...any) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.output += fmt.Sprintf(format+"\n", values...)
	}
	var err error
	if p.Relay, err = Start(config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.close)
	return p
}

// startGroup returns three pods whose sidecars report the first as the leader. No program runs yet.
func startGroup(t *testing.T, config Config) (a, b, c *pod) {
	t.Parallel()
	a, b, c = startPod(t, newAddress(), config), startPod(t, newAddress(), config), startPod(t, newAddress(), config)
	for _, p := range []*pod{a, b, c} {
		p.report(a.address, a.address, b.address, c.address)
	}
	return a, b, c
}

func (p *pod) serveSidecar(w http.ResponseWriter, request *http.Request) {
	p.mu.Lock()
	index, changed := p.index, p.changed
	p.mu.Unlock()
	if request.URL.Query().Get("index") == strconv.Itoa(index) {
		select {
		case <-changed:
		case <-request.Context().Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var members []any
	for _, address := range p.members {
		members = append(members, map[string]any{"address": address, "connected": true})
	}
	members = append(members, map[string]any{"address": crashedMember, "connected": false})
	switch request.URL.Path {
	case "/holder":
		_ = json.NewEncoder(w).Encode(map[string]any{"address": p.leader, "index": p.index})
	case "/cluster":
		_ = json.NewEncoder(w).Encode(map[string]any{"members": members})
	default:
		p.t.Errorf("the relay requested %s, which may count as demand for the lock", request.URL.Path)
	}
}

// report changes the sidecar's view, and waits until the relay has it.
func (p *pod) report(leader netip.Addr, members ...netip.Addr) {
	p.mu.Lock()
	p.leader, p.members = leader, append(p.members, members...)
	p.index++
	close(p.changed)
	p.changed = make(chan struct{})
	p.mu.Unlock()
	for _, member := range members {
		waitFor(p.t, "a member", func() bool { return p.directory.isMember(member) })
	}
	waitFor(p.t, "the leader", func() bool {
		p.directory.mu.Lock()
		defer p.directory.mu.Unlock()
		return p.directory.leader == leader
	})
}

func (p *pod) acquire() { p.Starting(func() bool { return !p.isExpired.Load() }) }

// run starts a program that is ready at once.
func (p *pod) run(serve func(*net.TCPConn)) *server {
	p.acquire()
	s := startServer(p.t, at(p.address, programPort), serve)
	p.SetReady(true)
	return s
}

func (p *pod) waitForLog(text string) {
	p.t.Helper()
	waitFor(p.t, "the message "+text, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return strings.Contains(p.output, text)
	})
}

func (p *pod) waitForHeld(count int64) {
	p.t.Helper()
	waitFor(p.t, fmt.Sprint(count, " held connections"), func() bool { return p.held.Load() == count })
}

func (p *pod) waitForObstacle(expected error) {
	p.t.Helper()
	waitFor(p.t, expected.Error(), func() bool { return errors.Is(p.entrances[0].backlog.obstacle(), expected) })
}

func (p *pod) client() *net.TCPConn { return connect(p.t, netip.Addr{}, at(p.address, frontPort)) }

type server struct {
	net.Listener
	accepted atomic.Int64
}

func startServer(t *testing.T, address string, serve func(*net.TCPConn)) *server {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	s := &server{Listener: listener}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			s.accepted.Add(1)
			go func() {
				defer conn.Close()
				serve(conn.(*net.TCPConn))
			}()
		}
	}()
	return s
}

func echo(conn *net.TCPConn) { _, _ = io.Copy(conn, conn) }

func greet(text string) func(*net.TCPConn) {
	return func(conn *net.TCPConn) { _, _ = io.WriteString(conn, text) }
}

func reportSource(conn *net.TCPConn) { greet(conn.RemoteAddr().(*net.TCPAddr).IP.String())(conn) }

// connect returns nil if the reset arrives before the dial has returned.
func connect(t *testing.T, source netip.Addr, address string) *net.TCPConn {
	t.Helper()
	var dialer net.Dialer
	if source.IsValid() {
		dialer.LocalAddr = &net.TCPAddr{IP: source.AsSlice()}
	}
	conn, err := dialer.Dial("tcp", address)
	if errors.Is(err, syscall.ECONNRESET) {
		return nil
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	return conn.(*net.TCPConn)
}

// expectAll reads to the orderly end of the stream.
func expectAll(t *testing.T, conn *net.TCPConn, expected string) {
	t.Helper()
	if data, err := io.ReadAll(conn); string(data) != expected || err != nil {
		t.Fatalf("received %.80q and the error %v, but expected %.80q", data, err, expected)
	}
}

func expectEcho(t *testing.T, conn *net.TCPConn) {
	t.Helper()
	_, _ = conn.Write([]byte("ping"))
	data := make([]byte, 4)
	if _, err := io.ReadFull(conn, data); string(data) != "ping" {
		t.Fatalf("received %q and the error %v, but expected an echo", data, err)
	}
}

func expectReset(t *testing.T, conn *net.TCPConn) {
	t.Helper()
	if conn == nil {
		return
	}
	if data, err := io.ReadAll(conn); len(data) > 0 || !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("received %q and the error %v, but expected only a reset", data, err)
	}
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
