package tenure_test

import (
	"context"
	"log"
	"os/signal"
	"syscall"
	"time"

	tenure "example.com/tenure/clients/go"
)

// The pod that has the lock writes once a second.
func ExampleRun() {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	err := tenure.Run(ctx, func(ctx context.Context, hold *tenure.Hold) error {
		for hold.Err() == nil {
			if err := hold.Step(ctx, 200*time.Millisecond, write); err != nil {
				log.Print(err)
			}
			select { // not time.Sleep, which goes on when the lock is lost
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
		return ctx.Err()
	})
	if err != nil {
		log.Fatal(err)
	}
}

// write sends the token along, so that the store can refuse an older one.
func write(ctx context.Context, token int64) error { return nil }
