// This file keeps newer connections from overtaking a held connection whose client has ended its stream.
//
// Such a client may have given up, and may then send a newer request through any pod. The ended connection cannot be
// dropped, because the client may instead be waiting for the response, or may not expect one. The leader's relay
// therefore lets all other connections to the port wait until every pod has delivered its ended ones.

package relay

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"
)

const (
	// noticeTime is how long a pod may take to notice that a held connection has ended, and to reach the leader. It
	// exceeds the 100 ms for which a CPU limit can suspend a container.
	noticeTime = 250 * time.Millisecond
	// attemptInterval exceeds the longest pause between the attempts of a pod that holds connections.
	attemptInterval = 2 * responseTimeout
)

var errOvertaking = errors.New("the program is still receiving older connections whose clients have closed them")

// attempt describes a connection that is to be delivered. Its bits are part of the peer protocol.
type attempt byte

const (
	flagHeld attempt = 1 << iota
	// flagEnded marks a held connection on which the client has sent a FIN or a reset.
	flagEnded
	// flagMoreHeld means that the pod holds further connections, and flagMoreEnded that some of those have ended.
	flagMoreHeld
	flagMoreEnded
	// flagRecent marks a held connection that arrived less than noticeTime ago.
	flagRecent
)

func (a attempt) has(flag attempt) bool { return a&flag != 0 }

// holding is what the leader knows about the backlog of one pod. It expires in case that pod has crashed.
type holding struct {
	until    time.Time
	hasEnded bool
}

// gate orders the connections to one port of the program in this pod.
type gate struct {
	mu   sync.Mutex
	pods map[netip.Addr]holding
}

func newGate() *gate { return &gate{pods: map[netip.Addr]holding{}} }

// pass calls connect unless the connection, which the pod at source has accepted, could overtake an ended one.
func (g *gate) pass(ctx context.Context, source netip.Addr, a attempt, connect func() error) error {
	if a.has(flagHeld) {
		return g.passHeld(source, a, connect)
	}
	isHolding, hasEnded := g.observe(netip.Addr{})
	if isHolding && !hasEnded {
		sleep(ctx, noticeTime)
		_, hasEnded = g.observe(netip.Addr{})
	}
	if hasEnded {
		return errOvertaking
	}
	return connect()
}

func (g *gate) passHeld(source netip.Addr, a attempt, connect func() error) error {
	g.record(source, dialTimeout+attemptInterval, a.has(flagEnded))
	err := errOvertaking
	if isHolding, hasEnded := g.observe(source); a.has(flagEnded) || !hasEnded && !(isHolding && a.has(flagRecent)) {
		err = connect()
	}
	switch {
	case err != nil:
		g.record(source, attemptInterval, a.has(flagEnded))
	case a.has(flagMoreHeld):
		g.record(source, attemptInterval, a.has(flagMoreEnded))
	default:
		g.record(source, 0, false)
	}
	return err
}

func (g *gate) record(source netip.Addr, duration time.Duration, hasEnded bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pods[source] = holding{until: time.Now().Add(duration), hasEnded: hasEnded}
}

// observe reports whether any pod but the excluded one holds connections, and whether any of those have ended.
func (g *gate) observe(excluded netip.Addr) (isHolding, hasEnded bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for source, each := range g.pods {
		if !time.Now().Before(each.until) {
			delete(g.pods, source)
		} else if source != excluded {
			isHolding, hasEnded = true, hasEnded || each.hasEnded
		}
	}
	return isHolding, hasEnded
}
