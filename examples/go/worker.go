// A worker in Go: one step of work after the other, only while its pod holds the lock.
//
// STORE_URL: what the work writes to.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	tenure "example.com/tenure/clients/go"
)

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer cancel()
	if err := tenure.Run(ctx, work); err != nil {
		log.Fatal(err)
	}
}

// [readme]
func work(ctx context.Context, hold *tenure.Hold) error {
	for steps := 1; hold.Err() == nil; steps++ {
		err := hold.Step(ctx, 0, func(ctx context.Context, token int64) error {
			return write(ctx, token, fmt.Sprintf("%s step %d", os.Getenv("HOSTNAME"), steps))
		})
		if err != nil {
			log.Printf("step failed: %v", err)
		}
		pause(ctx)
	}
	return ctx.Err()
}

// [/readme]

// write sends the token along. The store refuses one that is older than the newest it has seen.
func write(ctx context.Context, token int64, text string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, os.Getenv("STORE_URL"), strings.NewReader(text))
	if err != nil {
		return err
	}
	request.Header.Set("Fencing-Token", strconv.FormatInt(token, 10))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= 400 {
		said, _ := io.ReadAll(response.Body)
		return fmt.Errorf("%s: %s", response.Status, said)
	}
	return nil
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(100 * time.Millisecond):
	}
}
