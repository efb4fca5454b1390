package relay

import (
	"io"
	"net"
	"strings"
	"testing"
)

// startPair returns a leader whose program echoes, and a standby.
func startPair(t *testing.T, leaderWorkload, standbyWorkload string) (leader, standby *pod, program *server) {
	t.Parallel()
	leader = startPod(t, newAddress(), Config{Workload: leaderWorkload})
	standby = startPod(t, newAddress(), Config{Workload: standbyWorkload, IsIsolated: true})
	for _, p := range []*pod{leader, standby} {
		p.report(leader.address, leader.address, standby.address)
	}
	return leader, standby, leader.run(echo)
}

func TestForwardsWithinAWorkloadAndWhenEitherIsUnknown(t *testing.T) {
	long := strings.Repeat("w", 253)
	for _, names := range [][2]string{{"wiki", "wiki"}, {"wiki", ""}, {"", "wiki"}, {long, long}} {
		t.Run("", func(t *testing.T) {
			_, standby, _ := startPair(t, names[0], names[1])
			expectEcho(t, standby.client())
		})
	}
}

func TestForwardsBetweenWorkloadsByDefault(t *testing.T) {
	blue := startPod(t, newAddress(), Config{Workload: "blue"})
	green := startPod(t, newAddress(), Config{Workload: "green"})
	for _, p := range []*pod{blue, green} {
		p.report(blue.address, blue.address, green.address)
	}
	blue.run(echo)
	expectEcho(t, green.client())
}

func TestHoldsARequestUntilItsOwnWorkloadLeads(t *testing.T) {
	billing, wiki, program := startPair(t, "billing", "wiki")
	client := wiki.client()
	wiki.waitForObstacle(errOtherWorkload)
	wiki.waitForLog(`"billing" instead of "wiki"`)
	expectEcho(t, billing.client())
	if count := program.accepted.Load(); count != 1 {
		t.Errorf("billing accepted %d connections, of which only one was its own", count)
	}
	wiki.run(greet("wiki"))
	expectAll(t, client, "wiki")
}

func TestComparesTheWorkloadsAgainAfterAnAddressIsReassigned(t *testing.T) {
	_, wiki, _ := startPair(t, "billing", "wiki")
	peer, _ := wiki.directory.target()
	peer.isSameWorkload.Store(true)
	wiki.client()
	wiki.waitForObstacle(errOtherWorkload)
}

func TestTheFormatOfAResponse(t *testing.T) {
	leader, standby, _ := startPair(t, "wiki", "")
	conn := connect(t, standby.address, at(leader.address, peerPort))
	// A relay ignores flags that it does not know, such as 0x20.
	_, _ = conn.Write([]byte("tenure-relay/1\n\x55\x78\x21data"))
	_ = conn.CloseWrite()
	expectAll(t, conn, "\x84wiki+data")
}

func TestTheFormatOfARequest(t *testing.T) {
	_, standby, _ := startPair(t, "wiki", "wiki")
	other := newAddress()
	startServer(t, at(other, peerPort), func(conn *net.TCPConn) {
		request := make([]byte, 18)
		_, _ = io.ReadFull(conn, request)
		if !strings.HasPrefix(string(request), "tenure-relay/1\n\x55\x78") {
			greet("p")(conn)
			return
		}
		greet("+")(conn)
		echo(conn)
	})
	standby.report(other)
	expectEcho(t, standby.client())
}
