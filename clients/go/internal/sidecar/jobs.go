package sidecar

import (
	"context"
	"net/http"
	"net/url"
)

// ListedJob is a job's last run.
type ListedJob struct {
	Name  string
	DueAt int64
	// IntervalMs is how soon the next run may follow, or 0 if the sidecar has no estimate.
	IntervalMs int64
}

// LastRun returns the zero value if the job has no record, and after an error.
func (c *Client) LastRun(ctx context.Context, name string) ListedJob {
	var list struct{ Jobs []ListedJob }
	call := httpCall{method: http.MethodGet, url: c.address + "/jobs?name=" + url.QueryEscape(name), timeout: responseTimeout}
	if call.send(ctx, oneShot, &list) != nil {
		return ListedJob{}
	}
	// A sidecar before 0.14.0 lists every job.
	for _, job := range list.Jobs {
		if job.Name == name {
			return job
		}
	}
	return ListedJob{}
}
