package main

// This file decides when a scheduled job's container must restart, so that the kubelet resolves its variables again.
// The Secrets' volumes are never read, because only the kubelet knows how their keys become variables.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	// backoffResetAge is the age from which the kubelet restarts a container at once, however often it has exited before.
	backoffResetAge = 10 * time.Minute
	// secretsInterval is short enough to see each of the kubelet's updates, which are about a minute apart.
	secretsInterval = 5 * time.Second
)

// secretVersion is what one update of the kubelet has written to a volume.
type secretVersion struct {
	folder string
	keys   []string
}

// readSecretVersion follows the link that the kubelet replaces in each update. A volume without it is empty.
func readSecretVersion(volume string) secretVersion {
	link := filepath.Join(volume, "..data")
	for {
		folder, _ := os.Readlink(link)
		entries, _ := os.ReadDir(link)
		if again, _ := os.Readlink(link); again != folder {
			continue
		}

		version := secretVersion{folder: folder}
		for _, entry := range entries {
			version.keys = append(version.keys, entry.Name())
		}
		return version
	}
}

func (v secretVersion) lacksKeyOf(earlier secretVersion) bool {
	return slices.ContainsFunc(earlier.keys, func(key string) bool { return !slices.Contains(v.keys, key) })
}

type secretVolume struct {
	path          string
	first, latest secretVersion
}

// preventsStart reports whether the kubelet could refuse to start the container. That needs the Secret, and each key
// that the container names. The volumes in the folder "whole" are those of which it names none.
func (v *secretVolume) preventsStart() bool {
	isWhole := filepath.Base(filepath.Dir(v.path)) == "whole"
	return v.latest.lacksKeyOf(v.first) && (!isWhole || len(v.latest.keys) == 0)
}

// secretWatch follows the volumes in the subfolders of TENURE_SECRETS.
type secretWatch struct {
	startedAt time.Time

	mu         sync.Mutex
	volumes    []*secretVolume
	hasChanged bool
	// hasShrunk is set by an update that removes a key. Nothing shows whether that update has also changed a value.
	hasShrunk bool
}

// watchSecrets follows the volumes until ctx is done. Without a directory, it never requests a restart.
func watchSecrets(ctx context.Context, directory string) *secretWatch {
	w := &secretWatch{startedAt: time.Now()}
	if directory == "" {
		return w
	}
	paths, _ := filepath.Glob(filepath.Join(directory, "*", "*"))
	for _, path := range paths {
		version := readSecretVersion(path)
		w.volumes = append(w.volumes, &secretVolume{path: path, first: version, latest: version})
	}

	// A removal would otherwise hide a later rotation from a pod that makes no run between the two.
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(secretsInterval):
				w.mu.Lock()
				w.refresh()
				w.mu.Unlock()
			}
		}
	}()
	return w
}

func (w *secretWatch) refresh() {
	for _, volume := range w.volumes {
		version := readSecretVersion(volume.path)
		if version.lacksKeyOf(volume.latest) {
			w.hasShrunk = true
		} else if version.folder != volume.latest.folder {
			w.hasChanged = true
		}
		volume.latest = version
	}
}

// needsRestart reports whether to exit instead of making a run, and the reason for keeping outdated variables. A restart
// that could cost runs, through the kubelet's backoff or a removed key, is worth that only if the last run has failed.
func (w *secretWatch) needsRestart(hasFailed bool) (isNeeded bool, obstacle string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refresh()

	switch missing := slices.IndexFunc(w.volumes, (*secretVolume).preventsStart); {
	case !w.hasChanged && !w.hasShrunk:
		return false, ""
	case missing >= 0:
		name := filepath.Base(w.volumes[missing].path)
		return false, fmt.Sprintf("the container may not start again without the Secret %q or its removed key", name)
	case hasFailed:
		return true, ""
	case !w.hasChanged:
		return false, "the change has removed a key, and the last run has not failed"
	case time.Since(w.startedAt) < backoffResetAge:
		return false, "this process is under ten minutes old, and its last run has not failed"
	}
	return true, ""
}
