package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// updateSecret writes a volume as the kubelet does.
func updateSecret(t *testing.T, volume string, keys ...string) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	check(os.MkdirAll(volume, 0o755))
	folder, err := os.MkdirTemp(volume, "..")
	check(err)
	for _, key := range keys {
		check(os.WriteFile(filepath.Join(folder, key), nil, 0))
	}
	check(os.Symlink(filepath.Base(folder), filepath.Join(volume, "..data_tmp")))
	check(os.Rename(filepath.Join(volume, "..data_tmp"), filepath.Join(volume, "..data")))
}

func TestRestartAfterSecretChanges(t *testing.T) {
	// Each update is a volume and its keys. At the start, the optional Secret is absent, and the others have a and b.
	for _, c := range []struct {
		name                      string
		updates                   []string
		afterSuccess, afterFailed bool
	}{
		{"no change", nil, false, false},
		{"a rotation", []string{"whole/db a b"}, true, true},
		{"a rotation of a named key", []string{"named/mail a b"}, true, true},
		{"an added key", []string{"whole/db a b .c"}, true, true},
		{"an optional Secret appears", []string{"whole/optional a"}, true, true},
		{"a deleted Secret", []string{"whole/db"}, false, false},
		{"a deleted Secret beside a rotation", []string{"whole/db", "named/mail a b"}, false, false},
		{"a Secret that returns", []string{"whole/db", "whole/db a b"}, true, true},
		{"a removed named key", []string{"named/mail a"}, false, false},
		{"a rotation after the removal of a named key", []string{"named/mail a", "named/mail a"}, false, false},
		{"a removed key, which can hide a rotation", []string{"whole/db a"}, false, true},
		{"a rotation after a removal", []string{"whole/db a", "whole/db a"}, true, true},
		{"a removal after a rotation", []string{"whole/db a b", "whole/db a"}, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				directory := t.TempDir()
				updateSecret(t, filepath.Join(directory, "whole/db"), "a", "b")
				updateSecret(t, filepath.Join(directory, "named/mail"), "a", "b")
				updateSecret(t, filepath.Join(directory, "whole/optional"))
				watch := watchSecrets(t.Context(), directory)

				for _, update := range c.updates {
					time.Sleep(time.Minute + time.Second)
					words := strings.Fields(update)
					updateSecret(t, filepath.Join(directory, words[0]), words[1:]...)
				}
				time.Sleep(backoffResetAge)

				if got, _ := watch.needsRestart(false); got != c.afterSuccess {
					t.Errorf("after a successful run, needsRestart = %t", got)
				}
				if got, _ := watch.needsRestart(true); got != c.afterFailed {
					t.Errorf("after a failed run, needsRestart = %t", got)
				}
			})
		})
	}
}

func TestSecretThatChangesEveryMinuteMeetsNoBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		directory := t.TempDir()
		volume := filepath.Join(directory, "whole/db")
		updateSecret(t, volume, "a")
		watch := watchSecrets(t.Context(), directory)

		for minute := 1; minute <= 10; minute++ {
			time.Sleep(time.Minute)
			updateSecret(t, volume, "a")
			if got, _ := watch.needsRestart(false); got != (minute == 10) {
				t.Errorf("after %d minutes, needsRestart = %t", minute, got)
			}
			if got, _ := watch.needsRestart(true); !got {
				t.Errorf("after %d minutes, a failed run causes no restart", minute)
			}
		}
	})
}

func TestEmptySecretsVariableWatchesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	updateSecret(t, "whole/db", "a")
	watch := watchSecrets(t.Context(), "")

	updateSecret(t, "whole/db", "a")
	if got, _ := watch.needsRestart(true); got {
		t.Error("the working directory was watched")
	}
}
