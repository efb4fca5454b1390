package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

const (
	// idleWait is the duration of a long poll while the request holds nothing.
	idleWait = 10 * time.Second
	// maxHolderWait bounds the long poll of a holder whose sidecar announces its lease.
	maxHolderWait = 500 * time.Millisecond
	// maxPollingKeep is the longest keep time that the HTTP API accepts.
	maxPollingKeep = time.Hour
	// firstTryMargin lets a job with a very short keep time make one attempt after the probe for a session.
	firstTryMargin = time.Second
)

// lockStatus is the response of /leader, /locks/NAME/leader and /shares/SET.
type lockStatus struct {
	Token       int64
	RemainingMs float64
	LeaseMs     float64
	Reason      string
	Holder      string `json:"name"`
	Client      string
	Index       int64
	Locks       []partitionStatus
	// Deadline is on the sidecar's clock, so it is only echoed, as the parameter "after".
	Deadline string `json:"deadlineMonotonicNs"`
	// WaitedMs is nil unless the poll had that parameter and the sidecar supports it.
	WaitedMs *float64
}

type partitionStatus struct {
	Name   string
	Token  int64
	Wanted bool
}

type shareBody struct {
	Of   int  `json:"of"`
	More bool `json:"more"`
}

// poller serves one request over the HTTP API, with its own client ID and connection. It counts each deadline from
// the time at which it sent the poll, so it does not depend on the sidecar's clock.
type poller struct {
	client  *Client
	request backend.Request
	id      string
	stop    context.CancelFunc
	stopped chan struct{}
	// declined is closed once the sidecar has responded to "more":false.
	declined    chan struct{}
	ackDeclined func()
	// resume wakes a poller that was suspended by Abandon.
	resume chan struct{}

	mu         sync.Mutex
	connection *pollConnection
	// grants contains the grants that were reported and not released. The value is false once a grant is lost.
	grants map[backend.Grant]bool
	// owed contains the token of each lock that the sidecar expects this client to release.
	owed map[string]int64
	// spent contains the last released token of each lock.
	spent map[string]spentToken
	// abandoned contains the grants that suspend polling until they are released.
	abandoned   map[backend.Grant]bool
	isDeclining bool
	isDenied    bool
	hasFailed   bool
	status      backend.Status
}

type spentToken struct {
	token int64
	// releasedAt is when the last attempt to release the token ended. It is zero during an attempt.
	releasedAt    time.Time
	wasNotRenewed bool
}

func startPoller(client *Client, request backend.Request) *poller {
	ctx, stop := context.WithCancel(context.Background())
	p := &poller{
		client: client, request: request, id: client.newPollerID(request.Name), connection: newPollConnection(),
		stop: stop, stopped: make(chan struct{}), declined: make(chan struct{}), resume: make(chan struct{}, 1),
		grants: map[backend.Grant]bool{}, owed: map[string]int64{}, spent: map[string]spentToken{},
		abandoned: map[backend.Grant]bool{}, status: backend.Status{IsPolling: true},
	}
	p.ackDeclined = sync.OnceFunc(func() { close(p.declined) })
	go p.run(ctx)
	return p
}

func (p *poller) run(ctx context.Context) {
	defer close(p.stopped)
	pollerIDs.Store(p.id, true)
	defer pollerIDs.Delete(p.id)
	var (
		index        int64
		deadline     string
		wait         time.Duration
		polledAt     time.Time
		otherProcess string
		hasFailed    bool
		tryErr       = fmt.Errorf("the sidecar at %s responded too late", p.client.address)
		tryUntil     = p.request.TryUntil.Add(firstTryMargin)
	)
	for ctx.Err() == nil {
		p.mu.Lock()
		connection, isSuspended, isDeclining := p.connection, len(p.abandoned) > 0, p.isDeclining
		isTrying := p.request.IsTry() && len(p.grants) == 0
		p.mu.Unlock()
		if isSuspended {
			select {
			case <-ctx.Done():
			case <-p.resume:
			}
			wait = 0
			continue
		}

		sentAt, query := time.Now(), ""
		if isTrying {
			if sentAt.After(tryUntil) {
				p.request.Notify(backend.Event{Kind: backend.Failed, Err: undecided{tryErr}})
				return
			}
			tryUntil = p.request.TryUntil
			wait = max(time.Millisecond, tryUntil.Sub(sentAt))
			query = fmt.Sprintf("&try=%dms", wait.Milliseconds())
		} else if wait > 0 && p.client.LastPause().End.Before(polledAt) {
			// After a pause, the previous response may be stale, and a long poll would delay the renewal.
			query = fmt.Sprintf("&index=%d&wait=%dms", index, wait.Milliseconds())
			if p.request.Name == "" && deadline != "" {
				query += "&after=" + deadline
			}
		}
		polledAt = sentAt
		status, err := p.poll(ctx, &connection.Client, query, wait, isDeclining)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			if !p.handleError(err, overdueSince(sentAt, wait)) {
				return
			}
			tryErr, wait, hasFailed = p.Status().Err, 0, true
			sleep(ctx, retryDelay)
			continue
		}

		p.client.reportResponse()
		if hasFailed && p.request.Name == "" {
			go p.client.restorePriority()
		}
		hasFailed = false
		if isDeclining {
			p.ackDeclined()
		}
		if status.Reason == "other-process" && status.Client != otherProcess && !isTrying {
			otherProcess = status.Client
			if _, isOwn := pollerIDs.Load(otherProcess); !isOwn {
				go slog.Info("tenure: waiting for the lock, which another process in this pod holds: " + otherProcess)
			}
		}
		index, deadline, wait = status.Index, status.Deadline, p.apply(status, sentAt, !isTrying && wait == idleWait)
		if isTrying && status.Token == 0 {
			if status.Holder != "" || status.Reason == "kept" {
				p.deny(status)
				return
			}
			tryErr = fmt.Errorf("the sidecar reported %q", status.Reason)
			sleep(ctx, retryDelay)
		}
	}
}

// undecided ends a try that ran out of time. It hides the code of a rejection that was retried.
type undecided struct{ error }

func (p *poller) poll(
	ctx context.Context, client *http.Client, query string, wait time.Duration, isDeclining bool,
) (lockStatus, error) {
	call := httpCall{method: http.MethodPut, timeout: wait + responseTimeout, pauses: p.client}
	switch name := escapeName(p.request.Name); {
	case name == "":
		call.method, call.url = http.MethodGet, "/leader"
		query += "&stretch=true&continuous=true"
	case p.request.Of > 0:
		call.url, call.body = "/shares/"+name, shareBody{p.request.Of, !isDeclining}
	default:
		call.url = "/locks/" + name + "/leader"
	}
	call.url = p.client.address + call.url + "?client=" + p.id + query
	var status lockStatus
	err := call.send(ctx, client, &status)
	if err == nil && status.Reason == "" {
		err = errUnexpectedResponse
	}
	if status.Reason == "locks-only" {
		err = errLocksOnly
	}
	if status.Token != 0 {
		status.Locks = []partitionStatus{{Name: p.request.Name, Token: status.Token}}
	}
	return status, err
}

// overdueSince returns when a missing response was due. If the timeout itself fired late, this process was paused, and
// the delay is not attributed to the sidecar.
func overdueSince(sentAt time.Time, wait time.Duration) time.Time {
	due, now := sentAt.Add(wait), time.Now()
	if now.Before(due) || now.After(due.Add(responseTimeout+retryDelay)) {
		return now
	}
	return due
}

// handleError reports whether polling continues.
func (p *poller) handleError(err error, since time.Time) bool {
	code := backend.CodeOf(err)
	if code == "" {
		err = p.client.unreachable(err)
	}
	p.mu.Lock()
	p.status.Err = err
	for grant, isHeld := range p.grants {
		if isHeld && p.client.endsHolds(err) {
			p.grants[grant] = false
			p.request.Notify(backend.Event{Kind: backend.Lost, Grant: grant, Reason: backend.Refused})
		}
	}
	isHolding, isSuspended := len(p.grants) > 0, len(p.abandoned) > 0
	p.mu.Unlock()
	switch {
	case isSuspended:
	case code == "":
		p.client.reportOutage(since, err)
	case isHolding || slices.Contains(p.request.RetryOn, code):
		p.client.reportRetry(p.request, err)
	default:
		p.request.Notify(backend.Event{Kind: backend.Failed, Err: err})
		return false
	}
	return true
}

func (p *poller) deny(status lockStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isDenied = true
	p.request.Notify(backend.Event{Kind: backend.Denied, Holder: status.Holder, Reason: status.Reason})
}

// apply turns a response into events, and returns the duration of the next long poll.
func (p *poller) apply(status lockStatus, sentAt time.Time, wasIdle bool) time.Duration {
	remaining, lease := milliseconds(status.RemainingMs), milliseconds(max(0, status.LeaseMs))
	if lease > 0 && p.request.Name == "" {
		p.client.SetLease(lease)
	}
	wait, countFrom := idleWait, sentAt
	if len(status.Locks) > 0 && status.WaitedMs != nil {
		// The next renewal ends the poll, and the time that the poll waits is not lost.
		countFrom, wait = sentAt.Add(milliseconds(*status.WaitedMs)), min(lease/3, maxHolderWait)
	} else if len(status.Locks) > 0 {
		// A deadline counts from the start of its poll, so a holder keeps its polls short.
		wait = max(0, time.Until(sentAt.Add(remaining))/16)
		if lease > 0 {
			wait = min(wait, lease/16, maxHolderWait)
		}
	}
	var unreleased []backend.Grant

	p.mu.Lock()
	p.status.WasReached, p.status.Err = true, nil
	if status.Reason != "draining" {
		clear(p.owed)
	}
	listed := make(map[backend.Grant]bool, len(status.Locks))
	for _, lock := range status.Locks {
		grant := backend.Grant{Name: lock.Name, Token: lock.Token}
		listed[grant] = true
		if spent := p.spent[lock.Name]; spent.token == lock.Token {
			// Either the response crossed the release, or the release failed and has to be repeated.
			if !spent.releasedAt.IsZero() && sentAt.After(spent.releasedAt) {
				unreleased = append(unreleased, grant)
			} else {
				wait = min(wait, retryDelay/10)
			}
			continue
		}
		p.owed[lock.Name] = lock.Token
		event := backend.Event{Kind: backend.Renewed, Grant: grant, SentAt: countFrom, Remaining: remaining, Lease: lease}
		if _, isKnown := p.grants[grant]; !isKnown {
			if wasIdle {
				wait = 0 // The grant came at an unknown point of a long wait, so its deadline is needlessly early.
				continue
			}
			p.grants[grant], event.Kind = true, backend.Granted
		}
		p.request.Notify(event)
		p.request.Notify(backend.Event{Kind: backend.Wanted, Grant: grant, IsWanted: lock.Wanted})
	}
	for grant, isHeld := range p.grants {
		if isHeld && !listed[grant] {
			p.grants[grant] = false
			p.request.Notify(backend.Event{Kind: backend.Lost, Grant: grant, Reason: status.Reason})
		}
	}
	if len(status.Locks) == 0 {
		p.request.Notify(backend.Event{Kind: backend.Waiting, Holder: status.Holder, Reason: status.Reason})
	}
	p.mu.Unlock()

	for _, grant := range unreleased {
		_ = p.resign(grant, 0) // A later response shows whether this attempt failed too.
	}
	return wait
}

// resign releases a lock. If the token is 0, the client ID selects the hold.
func (p *poller) resign(grant backend.Grant, keep time.Duration) error {
	call := httpCall{method: http.MethodPost, url: p.client.address + "/resign", timeout: responseTimeout}
	p.mu.Lock()
	spent, hasFailed := p.spent[grant.Name], p.hasFailed
	p.mu.Unlock()
	if grant.Name != "" {
		call.url = p.client.address + "/locks/" + escapeName(grant.Name) + "/resign?client=" + p.id
	} else if spent.token == grant.Token && spent.wasNotRenewed {
		call.url += "?expiring=true"
	} else if hasFailed {
		call.url += "?failed=true"
	}
	call.body = struct {
		Token  int64 `json:"token,omitempty"`
		KeepMs int64 `json:"keepMs,omitempty"`
	}{grant.Token, max(0, keep.Milliseconds())}
	return call.send(context.Background(), oneShot, new(struct{}))
}

// Renew has nothing to do, because a holder polls continuously.
func (p *poller) Renew() {}

// Abandon suspends polling. One poll renews all partitions of a share, so they are all lost.
func (p *poller) Abandon(grant backend.Grant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, isKnown := p.grants[grant]; !isKnown {
		return
	}
	p.abandoned[grant] = true
	p.connection.close()
	p.connection = newPollConnection()
	for each := range p.grants {
		p.grants[each] = false
		p.request.Notify(backend.Event{Kind: backend.Lost, Grant: each, Reason: "abandoned"})
	}
}

func (p *poller) Release(grant backend.Grant, wasNotRenewed bool) {
	p.mu.Lock()
	isDeclining := p.isDeclining && len(p.abandoned) == 0
	p.mu.Unlock()
	if isDeclining {
		// The sidecar would otherwise assign the partition to this client again.
		select {
		case <-p.declined:
		case <-time.After(responseTimeout):
		}
	}

	p.mu.Lock()
	delete(p.grants, grant)
	p.spent[grant.Name] = spentToken{token: grant.Token, wasNotRenewed: wasNotRenewed}
	isOwed := p.owed[grant.Name] == grant.Token
	if isOwed {
		delete(p.owed, grant.Name)
	}
	p.mu.Unlock()
	if isOwed {
		_ = p.resign(grant, 0) // apply repeats a release that failed.
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.spent[grant.Name] = spentToken{grant.Token, time.Now(), wasNotRenewed}
	delete(p.abandoned, grant)
	signal(p.resume)
}

func (p *poller) Decline() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isDeclining = true
}

func (p *poller) Close(outcome backend.Outcome, delivery backend.Delivery) {
	hasStarted := outcome != backend.NotStarted
	// Polling ends first, because a pending poll would acquire the lock again.
	p.stop()
	p.mu.Lock()
	p.hasFailed = outcome == backend.JobFailed
	p.connection.close()
	p.mu.Unlock()
	if delivery == backend.Queued {
		go p.releaseAll(hasStarted)
	} else {
		p.releaseAll(hasStarted)
	}
}

// releaseAll also releases grants that crossed the end of polling. A lock whose release fails moves on at its deadline.
func (p *poller) releaseAll(hasStarted bool) {
	<-p.stopped
	name := p.request.Name
	p.mu.Lock()
	token, isDenied := p.owed[name], p.isDenied
	p.mu.Unlock()
	if isDenied {
		return
	}
	if p.request.Of > 0 {
		status, _ := p.poll(context.Background(), oneShot, "&index=0&wait=0ms", 0, true)
		for _, lock := range status.Locks {
			err := p.resign(backend.Grant{Name: lock.Name, Token: lock.Token}, 0)
			if err != nil && backend.CodeOf(err) == "" {
				return
			}
		}
		return
	}
	var keep time.Duration
	if job := p.request.Job; job != nil && hasStarted {
		keep = min(job.Keep, maxPollingKeep) - time.Since(job.CalledAt)
	}
	if token != 0 && backend.CodeOf(p.resign(backend.Grant{Name: name, Token: token}, keep)) != "not_holder" {
		return
	}
	// The default lock is not released by client ID, so a request without a token could affect another process.
	if name != "" && (p.request.IsTry() || p.leaveQueue()) {
		_ = p.resign(backend.Grant{Name: name}, keep)
	}
}

// leaveQueue reports whether the sidecar responded. A 0.5.0 sidecar keeps a disconnected waiter in the queue for 2 s,
// but removes one whose try fails. The try can also succeed, so a release must follow.
func (p *poller) leaveQueue() bool {
	_, err := p.poll(context.Background(), oneShot, "&try=0ms", 0, false)
	return err == nil || backend.CodeOf(err) != ""
}

func (p *poller) Status() backend.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	status := p.status
	if !status.WasReached {
		status.Err = cmp.Or(status.Err, p.client.unreachable(errNoResponseYet))
	}
	return status
}

// signal wakes the receiver of a channel with capacity 1, without blocking.
func signal(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}
