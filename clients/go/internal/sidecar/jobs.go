package sidecar

import (
	"context"
	"net/http"
	"time"
)

// HasStarted reports whether the job's last run is the occurrence with this due time. It returns false after an error.
func (c *Client) HasStarted(ctx context.Context, name string, due time.Time) bool {
	var list struct {
		Jobs []struct {
			Name  string
			DueAt int64
		}
	}
	call := httpCall{method: http.MethodGet, url: c.address + "/jobs", timeout: responseTimeout}
	if call.send(ctx, oneShot, &list) != nil {
		return false
	}
	for _, job := range list.Jobs {
		if job.Name == name {
			return job.DueAt == due.UnixMilli()
		}
	}
	return false
}
