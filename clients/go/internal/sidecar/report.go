package sidecar

import (
	"context"
	"net/http"
	"time"
)

// Report sends the state of tenure-run's program or relay. It neither requests nor renews a lock.
func (c *Client) Report(path string, body any, timeout time.Duration) error {
	call := httpCall{method: http.MethodPut, url: c.address + path, body: body, timeout: timeout}
	return call.send(context.Background(), oneShot, new(struct{}))
}
