package tenure_test

import (
	"context"
	"errors"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
)

// realSidecar returns the address of a sidecar that was started for these tests.
func realSidecar(t testing.TB) string {
	url := os.Getenv("TENURE_TEST_URL")
	if url == "" {
		t.Skip("needs a sidecar at TENURE_TEST_URL")
	}
	return url
}

func TestSidecarSerializesConcurrentCallers(t *testing.T) {
	lock := tenure.Lock{URL: realSidecar(t), Name: "counter"}
	ctx := contextFor(t, patience)
	var holders, lastToken atomic.Int64
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for range 20 {
				hold, err := lock.Acquire(ctx)
				if err != nil {
					t.Error(err)
					return
				}
				if holders.Add(1) != 1 || lastToken.Swap(hold.Token()) >= hold.Token() {
					t.Error("two holders overlapped, or a token did not increase")
				}
				runtime.Gosched()
				holders.Add(-1)
				_ = hold.Release() // An overloaded machine may cause a loss, which is not under test.
			}
		})
	}
	callers.Wait()
}

func TestSidecarServesALongQueueForASemaphore(t *testing.T) {
	const permits, queueLength = 64, 5000
	lock := tenure.Lock{URL: realSidecar(t), Name: "exports", Permits: permits}
	ctx := contextFor(t, patience)
	var first []*tenure.Hold
	for range permits {
		first = append(first, acquire(t, lock))
	}
	_, err := lock.TryAcquire(ctx)
	expectError(t, err, tenure.ErrTimeout)

	var slots sync.Map
	results := make(chan error, queueLength)
	for range queueLength {
		go func() {
			hold, err := lock.Acquire(ctx)
			if err == nil {
				if _, isTaken := slots.LoadOrStore(hold.Name(), true); isTaken {
					err = errors.New("two holders of " + hold.Name() + " overlapped")
				}
				runtime.Gosched()
				slots.Delete(hold.Name())
				_ = hold.Release()
			}
			results <- err
		}()
	}
	acquire(t, tenure.Lock{URL: lock.URL, Name: "unrelated"})
	for _, hold := range first {
		_ = hold.Release()
	}
	for range queueLength {
		expectError(t, receive(t, results), nil)
	}
}

func TestSidecarAcceptsEveryValidName(t *testing.T) {
	url := realSidecar(t)
	for _, name := range []string{".", "..", "a//b", "/", "%", "?", "#", `"'\`, "a b", "🔒", "<\u2028>"} {
		if hold := acquire(t, tenure.Lock{URL: url, Name: name}); hold.Name() != name {
			t.Errorf("acquired %q instead of %q", hold.Name(), name)
		}
	}
}

func BenchmarkAcquireRelease(b *testing.B) {
	url := realSidecar(b)
	var names atomic.Int64
	b.SetParallelism(max(1, 16/runtime.GOMAXPROCS(0)))
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			lock := tenure.Lock{URL: url, Name: "bench/" + strconv.FormatInt(names.Add(1), 10)}
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			hold, err := lock.Acquire(ctx)
			cancel()
			if err == nil {
				err = hold.Release()
			}
			if err != nil {
				b.Error(err)
				return
			}
		}
	})
}
