package relay

import (
	"context"
	"io"
	"math/rand"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestForwardsAServerFirstProtocolFromEveryPod(t *testing.T) {
	a, b, c := startGroup(t, Config{})
	a.run(greet("220 ready"))
	for _, p := range []*pod{a, b, c} {
		expectAll(t, p.client(), "220 ready")
	}
	if !a.LastBacklog().IsZero() {
		t.Error("a connection that was never held counts as a backlog")
	}
}

func TestForwardsALargeStreamAndItsHalfClose(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.run(func(conn *net.TCPConn) {
		request, _ := io.ReadAll(conn)
		_, _ = conn.Write(request)
	})
	data := make([]byte, 8<<20)
	rand.New(rand.NewSource(1)).Read(data)
	for _, p := range []*pod{a, b} {
		client := p.client()
		_, _ = client.Write(data)
		_ = client.CloseWrite()
		expectAll(t, client, string(data))
		waitFor(t, "the connection to be released", func() bool { return p.open.size() == 0 })
	}
}

func TestForwardsTheProgramsHalfClose(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	received := make(chan []byte, 1)
	a.run(func(conn *net.TCPConn) {
		_ = conn.CloseWrite()
		data, _ := io.ReadAll(conn)
		received <- data
	})
	client := b.client()
	expectAll(t, client, "")
	_, _ = client.Write([]byte("late"))
	client.Close()
	if data := <-received; string(data) != "late" {
		t.Errorf("the program received %q", data)
	}
}

func TestAcceptedConnectionsInheritKeepAlive(t *testing.T) {
	a, _, _ := startGroup(t, Config{})
	a.client()
	a.waitForHeld(1)
	a.open.mu.Lock()
	defer a.open.mu.Unlock()
	for conn := range a.open.conns {
		raw, _ := conn.SyscallConn()
		_ = raw.Control(func(fd uintptr) {
			isEnabled, _ := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)
			idle, _ := syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE)
			if isEnabled == 0 || idle != keepAliveSeconds {
				t.Errorf("SO_KEEPALIVE is %d and TCP_KEEPIDLE is %d", isEnabled, idle)
			}
		})
	}
}

func TestForwardsAReset(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.run(func(conn *net.TCPConn) {
		_, _ = conn.Read(make([]byte, 1))
		reset(conn)
	})
	client := b.client()
	_, _ = client.Write([]byte("x"))
	expectReset(t, client)
}

func TestHoldsConnectionsUntilTheProgramIsReadyAndListens(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	local, remote := a.client(), b.client()
	b.waitForObstacle(errNotLeader)
	a.acquire()
	a.SetReady(true)
	b.waitForObstacle(errPortClosed)
	a.SetReady(false)
	a.waitForObstacle(errNotReady)
	b.waitForObstacle(errNotReady)
	program := startServer(t, at(a.address, programPort), echo)
	if program.accepted.Load() != 0 {
		t.Fatal("the program received a connection before it was ready")
	}
	a.SetReady(true)
	expectEcho(t, local)
	expectEcho(t, remote)
	if a.LastBacklog().IsZero() {
		t.Error("the backlog was not recorded")
	}
}

func TestHandsOverHeldConnections(t *testing.T) {
	a, b, c := startGroup(t, Config{})
	a.run(greet("a"))
	<-a.Stopping()
	a.SetReady(true)
	var clients []*net.TCPConn
	for _, p := range []*pod{a, b, c} {
		clients = append(clients, p.client())
		p.waitForHeld(1)
		p.waitForObstacle(errNotReady)
	}
	a.Exited()
	for _, p := range []*pod{a, b, c} {
		p.report(b.address)
	}
	b.run(greet("b"))
	for _, client := range clients {
		expectAll(t, client, "b")
	}
}

func TestReleasesHeldConnectionsGradually(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	const count = 20
	for range count {
		b.client()
	}
	b.waitForHeld(count)
	arrivals := make(chan time.Time, count)
	start := time.Now()
	a.run(func(conn *net.TCPConn) {
		arrivals <- time.Now()
		echo(conn)
	})
	// The program never responds, so only time frees the window. A slow machine can only make the delay longer.
	var times []time.Time
	for range count {
		times = append(times, <-arrivals)
	}
	slices.SortFunc(times, time.Time.Compare)
	if delay := times[2*initialWindow].Sub(start); delay < 2*responseTimeout {
		t.Errorf("three windows of connections arrived within %v", delay)
	}
}

func TestReleasesAtThePaceOfResponses(t *testing.T) {
	b := newBacklog(nil)
	server := new(upstream)
	for range initialWindow {
		b.await(server)
	}
	server.reportResponse()
	if b.isWindowFull() {
		t.Error("the responses did not free the window")
	}
}

func TestPacingNeverFailsAConnection(t *testing.T) {
	server := new(upstream)
	b := newBacklog(func(attempt) *upstream { return server })
	b.isReleasing = true
	client := connect(t, netip.Addr{}, startServer(t, at(newAddress(), programPort), echo).Addr().String())
	if b.hold(context.Background(), client, time.Now(), time.Now()) != server {
		t.Error("a connection expired in the queue although the program was ready")
	}
}

func TestResetsConnectionsBeyondTheLimit(t *testing.T) {
	a, b, _ := startGroup(t, Config{MaxHeld: 3})
	held := []*net.TCPConn{b.client(), b.client(), b.client()}
	b.waitForHeld(3)
	for range 30 {
		expectReset(t, b.client())
	}
	b.waitForLog("3 are already held (--relay-max-held)")
	if counts := b.Counts(); counts != (Counts{Held: 3, Rejected: 30}) {
		t.Errorf("the counts are %+v", counts)
	}
	a.run(echo)
	for _, client := range held {
		expectEcho(t, client)
	}
}

func TestResetsConnectionsBeforeDescriptorsRunOut(t *testing.T) {
	a, _, _ := startGroup(t, Config{})
	a.open.mu.Lock()
	a.open.limit = 1
	a.open.mu.Unlock()
	a.run(echo)
	expectEcho(t, a.client())
	expectReset(t, a.client())
	a.waitForLog("the limit on open files")
}

func TestResetsAConnectionAfterTheWait(t *testing.T) {
	_, b, _ := startGroup(t, Config{Wait: 100 * time.Millisecond})
	expectReset(t, b.client())
	b.waitForLog("after holding it for 100ms (--relay-wait)")
}

func TestMakesAtMostOneHop(t *testing.T) {
	a, b, c := startGroup(t, Config{})
	program := c.run(echo)
	a.report(c.address)
	b.client()
	b.waitForObstacle(errNotLeader)
	if program.accepted.Load() != 0 {
		t.Error("the peer port forwarded a connection to another pod")
	}
}

func TestDeliversNothingAfterTheDeadline(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	conns := make(chan *net.TCPConn, 2)
	done := make(chan struct{})
	defer close(done)
	program := a.run(func(conn *net.TCPConn) {
		greet("ping")(conn)
		conns <- conn
		<-done
	})
	establish := func() (client, server *net.TCPConn) {
		client = b.client()
		_, _ = io.ReadFull(client, make([]byte, 4))
		return client, <-conns
	}
	writer, writerServer := establish()
	reader, readerServer := establish()
	a.isExpired.Store(true)
	_, _ = writer.Write([]byte("late request"))
	_ = writerServer.SetDeadline(time.Now().Add(patience))
	expectReset(t, writerServer)
	_, _ = readerServer.Write([]byte("late acknowledgement"))
	expectReset(t, reader)
	a.client()
	b.client()
	a.waitForHeld(1)
	b.waitForHeld(1)
	if count := program.accepted.Load(); count != 2 {
		t.Errorf("the program accepted %d connections", count)
	}
}

func TestForwardsTheLastOutputOfAProgramThatExitedInTime(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.run(echo)
	client := b.client()
	expectEcho(t, client)
	a.Exited()
	a.isExpired.Store(true)
	expectEcho(t, client)
}

func TestSendsNoClientDataToAFrozenLeader(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	received := make(chan []byte, 64)
	frozen := newAddress()
	kernel := startServer(t, at(frozen, peerPort), func(conn *net.TCPConn) {
		data, _ := io.ReadAll(conn)
		received <- data
	})
	b.report(frozen)
	client := b.client()
	_, _ = client.Write([]byte("write"))
	_ = client.CloseWrite()
	waitFor(t, "an attempt", func() bool { return kernel.accepted.Load() > 0 })
	a.run(echo)
	b.report(a.address)
	expectAll(t, client, "write")
	if data := <-received; len(data) > requestSize {
		t.Errorf("the frozen pod received %q", data)
	}
}

func TestResetsSilentConnectionsToAFormerLeader(t *testing.T) {
	a, b, c := startGroup(t, Config{})
	a.run(echo)
	client := b.client()
	expectEcho(t, client)
	b.report(netip.Addr{})
	b.report(c.address)
	expectReset(t, client)
}

func TestFindsTheLeaderWithoutASidecar(t *testing.T) {
	a, _, c := startGroup(t, Config{})
	a.sidecar.Listener.Close()
	a.sidecar.CloseClientConnections()
	c.run(greet("c"))
	expectAll(t, a.client(), "c")
}

func TestStoppingWaitsForTheFirstResponse(t *testing.T) {
	t.Parallel()
	p := newProgram(func() bool { return true })
	p.addAwaited(1)
	start := time.Now()
	if isClosed(p.stop()) && time.Since(start) < responseTimeout {
		t.Error("the program may be stopped although it has not responded")
	}
	if p.addAwaited(-1); !isClosed(p.stop()) {
		t.Error("the response did not end the wait")
	}
}

func TestStoppingDoesNotWaitForeverForASilentConnection(t *testing.T) {
	a, _, _ := startGroup(t, Config{})
	a.run(echo)
	a.client()
	waitFor(t, "the connection to count", func() bool {
		p := a.program.Load()
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.awaited == 1
	})
	waitFor(t, "the timeout", func() bool { return isClosed(a.Stopping()) })
}

func TestSharesAPortWithTheProgram(t *testing.T) {
	a, b, _ := startGroup(t, Config{Routes: []Route{{From: programPort, To: programPort}}})
	client := func(p *pod) *net.TCPConn { return connect(t, netip.Addr{}, at(p.address, programPort)) }
	early := client(a)
	a.waitForHeld(1)
	program := a.run(greet("a"))
	expectAll(t, early, "a")
	expectAll(t, client(b), "a")

	a.Exited()
	a.waitForLog("cannot listen on the program's port yet")
	program.Close()
	waitFor(t, "the relay to listen", func() bool {
		l := a.entrances[0].listener
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.socket != nil
	})
	b.run(greet("b"))
	a.report(b.address)
	expectAll(t, client(a), "b")
}

func TestShutdownDeliversHeldConnections(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	a.acquire()
	client := b.client()
	b.waitForObstacle(errNotReady)
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.Shutdown(context.Background(), true)
	}()
	time.Sleep(quietTime + 10*retryInterval) // Only the held connection can keep the relay open for this long.
	late := b.client()
	a.run(greet("a"))
	expectAll(t, client, "a")
	expectAll(t, late, "a")
	client.Close()
	late.Close()
	waitFor(t, "the shutdown", func() bool { return isClosed(done) })
}

func TestShutdownCompletesASlowRelease(t *testing.T) {
	// Without responses, the release of this many connections outlasts successorTimeout and restartCloseTimeout.
	const count = 150
	a, b, _ := startGroup(t, Config{})
	a.acquire()
	for range count {
		b.client()
	}
	b.waitForHeld(count)
	program := a.run(echo)
	b.Shutdown(context.Background(), false)
	waitFor(t, "the held connections", func() bool { return program.accepted.Load() >= count })
}

func TestShutdownEndsWithoutASuccessor(t *testing.T) {
	_, b, _ := startGroup(t, Config{Wait: time.Hour})
	client := b.client()
	b.waitForHeld(1)
	go b.Shutdown(context.Background(), false)
	expectReset(t, client)
	b.waitForLog("because tenure-run is exiting")
}

func TestANilRelayDoesNothing(t *testing.T) {
	r, err := Start(Config{})
	if r != nil || err != nil {
		t.Fatalf("Start returned %v and %v", r, err)
	}
	r.Starting(nil)
	r.SetReady(true)
	<-r.Stopping()
	r.Exited()
	r.Shutdown(context.Background(), true)
}

func TestATerminatingStandbyCompletesASlowRequest(t *testing.T) {
	a, b, _ := startGroup(t, Config{GracePeriod: patience})
	a.run(echo)
	client := b.client()
	expectEcho(t, client)
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.Shutdown(context.Background(), true)
	}()
	time.Sleep(quietTime + terminationCloseTimeout + 10*retryInterval)
	expectEcho(t, client)
	client.Close()
	waitFor(t, "the shutdown", func() bool { return isClosed(done) })
}

func TestATerminatingStandbyResetsConnectionsBeforeItIsKilled(t *testing.T) {
	a, b, _ := startGroup(t, Config{GracePeriod: time.Hour})
	a.run(echo)
	client := b.client()
	expectEcho(t, client)
	terminatedAt := time.Now().Add(sidecarExitTime - time.Hour)
	b.terminatedAt.Store(&terminatedAt)
	go b.Shutdown(context.Background(), true)
	expectReset(t, client)
}

func TestTheDefaultWaitFollowsTheGracePeriodAndTheProbes(t *testing.T) {
	for expected, config := range map[time.Duration]Config{
		30 * time.Second:  {GracePeriod: time.Second},
		90 * time.Second:  {StartTime: time.Minute},
		180 * time.Second: {GracePeriod: 2 * time.Minute, StartTime: time.Minute},
		time.Second:       {Wait: time.Second, StartTime: time.Minute},
	} {
		if wait := config.withDefaults().Wait; wait != expected {
			t.Errorf("the wait is %v, but expected %v", wait, expected)
		}
	}
}

func TestAnOldConnectionMakesRoomForANewOne(t *testing.T) {
	a, b, _ := startGroup(t, Config{})
	old := b.client()
	b.waitForHeld(1)
	b.waitForObstacle(errNotLeader)
	queue := b.entrances[0].backlog
	if queue.evict(time.Hour) {
		t.Error("a recent connection was evicted")
	}
	waitFor(t, "the eviction", func() bool { return queue.evict(0) })
	expectReset(t, old)
	a.run(echo)
	expectEcho(t, b.client())
}
