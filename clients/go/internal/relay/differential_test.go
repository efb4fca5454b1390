// These tests run the same program and clients directly, through the leader's relay, and through a standby's relay. The
// bytes, their order and the end of each stream must not depend on the path.

package relay

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// path is one way to reach the program.
type path struct {
	t *testing.T
	// dial and dialOther connect through different pods, unless the path is direct.
	dial, dialOther func() *net.TCPConn
	// listener is the program's port. Until setReady, the program must not accept connections.
	listener net.Listener
	setReady func()
	// entry is the pod through which dial connects, or nil.
	entry *pod
	pods  []*pod
}

// compare runs the scenario on each path. The direct path shows that the expectation is the kernel's behavior.
func compare(t *testing.T, expected string, scenario func(*path) string) {
	for _, name := range []string{"direct", "leader", "standby"} {
		t.Run(name, func(t *testing.T) {
			a, b, c := startGroup(t, Config{})
			listener, err := net.Listen("tcp", at(a.address, programPort))
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			a.acquire()
			p := &path{t: t, listener: listener, setReady: func() { a.SetReady(true) }, pods: []*pod{a, b, c}}
			if p.entry = map[string]*pod{"leader": a, "standby": b}[name]; p.entry != nil {
				p.dial, p.dialOther = p.entry.client, c.client
			} else {
				p.dial = func() *net.TCPConn { return connect(t, netip.Addr{}, listener.Addr().String()) }
				p.dialOther = p.dial
			}
			if outcome := scenario(p); outcome != expected {
				t.Errorf("the outcome is %.200q, but expected %.200q", outcome, expected)
			}
		})
	}
}

// serve makes the program ready. It handles each connection in its own goroutine.
func (p *path) serve(handle func(*net.TCPConn)) {
	p.setReady()
	go func() {
		for conn, err := p.listener.Accept(); err == nil; conn, err = p.listener.Accept() {
			go func() {
				defer conn.Close()
				handle(conn.(*net.TCPConn))
			}()
		}
	}()
}

// send opens a connection with one request, and waits until the relay holds it.
func (p *path) send(request string) *net.TCPConn {
	var held int64
	if p.entry != nil {
		held = p.entry.held.Load()
	}
	conn := p.dial()
	_, _ = fmt.Fprintln(conn, request)
	if p.entry != nil {
		p.entry.waitForHeld(held + 1)
	}
	return conn
}

// writesUntil is a single-threaded program. It returns the writes in the order in which it has accepted them, and
// leaves reads unanswered, which keeps the relay's window full.
func (p *path) writesUntil(count int, onRead func()) string {
	var writes []string
	_ = p.listener.(*net.TCPListener).SetDeadline(time.Now().Add(patience))
	for len(writes) < count {
		conn, err := p.listener.Accept()
		if err != nil {
			p.t.Fatalf("received only %v: %v", writes, err)
		}
		defer conn.Close()
		if line, _ := bufio.NewReader(conn).ReadString('\n'); line == "read\n" {
			onRead()
		} else {
			writes = append(writes, strings.TrimSpace(line))
			conn.Close()
		}
	}
	return strings.Join(writes, " ")
}

func noise(seed, size int) []byte {
	data := make([]byte, size)
	rand.New(rand.NewSource(int64(seed))).Read(data)
	return data
}

func summarize(data []byte, err error) string {
	if errors.Is(err, syscall.ECONNRESET) {
		err = syscall.ECONNRESET
	}
	return fmt.Sprintf("%d bytes, digest %.4x, error %v", len(data), sha256.Sum256(data), err)
}

// slowReader lets data accumulate in the sender's queue.
type slowReader struct{ io.Reader }

func (r slowReader) Read(buffer []byte) (int, error) {
	time.Sleep(2 * time.Millisecond)
	return r.Reader.Read(buffer[:min(len(buffer), 16<<10)])
}

func sendAndReset(conn *net.TCPConn, data []byte) {
	_, _ = conn.Write(data)
	drain(conn, func() time.Duration { return patience })
	reset(conn)
}

// This test and the next run alone, because busy neighbors in the same process can delay a relay beyond noticeTime.
func TestAbandonedWritesPrecedeALaterWrite(t *testing.T) {
	compare(t, "1 2 3 4 5 6 7 8 new", func(p *path) string {
		for range 3 * initialWindow {
			p.send("read")
		}
		for i := 1; i <= 8; i++ {
			if conn := p.send(fmt.Sprint(i)); i%2 == 0 {
				conn.Close()
			} else {
				reset(conn)
			}
		}
		p.setReady()
		_, _ = fmt.Fprintln(p.dialOther(), "new")
		return p.writesUntil(9, func() {})
	})
}

func TestAWriteThatIsAbandonedDuringTheReleasePrecedesItsRetry(t *testing.T) {
	compare(t, "old new", func(p *path) string {
		for range 3 * initialWindow {
			p.send("read")
		}
		old := p.send("old")
		p.setReady()
		return p.writesUntil(2, sync.OnceFunc(func() {
			old.Close()
			_, _ = fmt.Fprintln(p.dialOther(), "new")
		}))
	})
}

func TestHeldRequestsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	var requests []string
	for i := range 40 {
		requests = append(requests, fmt.Sprint(i))
	}
	compare(t, strings.Join(requests, " "), func(p *path) string {
		for _, request := range requests {
			p.send(request)
		}
		p.setReady()
		return p.writesUntil(len(requests), func() {})
	})
}

func TestAHeldRequestWithAHalfCloseReceivesItsResponse(t *testing.T) {
	t.Parallel()
	compare(t, summarize([]byte("request\n"), nil), func(p *path) string {
		conn := p.send("request")
		_ = conn.CloseWrite()
		p.serve(echo)
		return summarize(io.ReadAll(conn))
	})
}

func TestAResponseBeforeAResetArrivesWhole(t *testing.T) {
	t.Parallel()
	data := noise(1, 1<<20)
	compare(t, summarize(data, syscall.ECONNRESET), func(p *path) string {
		p.serve(func(conn *net.TCPConn) { sendAndReset(conn, data) })
		return summarize(io.ReadAll(slowReader{p.dial()}))
	})
}

func TestARequestBeforeAResetArrivesWhole(t *testing.T) {
	t.Parallel()
	data := noise(2, 1<<20)
	compare(t, summarize(data, syscall.ECONNRESET), func(p *path) string {
		received := make(chan string, 1)
		p.serve(func(conn *net.TCPConn) { received <- summarize(io.ReadAll(slowReader{conn})) })
		sendAndReset(p.dial(), data)
		return <-received
	})
}

func TestAClosedConnectionIsFreedAlthoughItsClientKeepsIt(t *testing.T) {
	t.Parallel()
	compare(t, summarize([]byte("bye"), nil), func(p *path) string {
		p.serve(func(conn *net.TCPConn) {
			// This option replaces tcp_fin_timeout, which is a minute.
			control(conn, func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_LINGER2, 1) })
			greet("bye")(conn)
		})
		outcome := summarize(io.ReadAll(p.dial()))
		waitFor(p.t, "the relays to free the connection", func() bool {
			return !slices.ContainsFunc(p.pods, func(each *pod) bool { return each.open.size() > 0 })
		})
		return outcome
	})
}

func TestAProgramThatHasOnlyShutDownItsOutputKeepsReceiving(t *testing.T) {
	t.Parallel()
	compare(t, summarize([]byte("late"), nil), func(p *path) string {
		received := make(chan string, 1)
		p.serve(func(conn *net.TCPConn) {
			_ = conn.CloseWrite()
			received <- summarize(io.ReadAll(conn))
		})
		conn := p.dial()
		expectAll(p.t, conn, "")
		if p.entry != nil {
			time.Sleep(halfCloseDelay + halfCloseProbeSeconds*time.Second + 4*retryInterval)
		}
		greet("late")(conn)
		conn.Close()
		return <-received
	})
}

func TestManyTLSConnectionsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	const count = 100
	issuer := httptest.NewTLSServer(nil)
	t.Cleanup(issuer.Close)
	serverConfig := &tls.Config{Certificates: issuer.TLS.Certificates}
	clientConfig := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "example.com"}
	clientConfig.RootCAs.AddCert(issuer.Certificate())
	compare(t, strings.Repeat("true ", count), func(p *path) string {
		outcomes := make(chan string, count)
		for i := range count {
			if i == count/2 {
				p.serve(func(conn *net.TCPConn) {
					secure := tls.Server(conn, serverConfig)
					request, _ := io.ReadAll(secure)
					_, _ = secure.Write(request)
					secure.Close()
				})
			}
			secure := tls.Client([]func() *net.TCPConn{p.dial, p.dialOther}[i%2](), clientConfig)
			go func() {
				request := noise(i, 1+i*1000)
				_, _ = secure.Write(request)
				_ = secure.CloseWrite()
				response, err := io.ReadAll(secure)
				outcomes <- fmt.Sprint(err == nil && bytes.Equal(request, response), " ")
			}()
		}
		var all string
		for range count {
			all += <-outcomes
		}
		return all
	})
}
