// Package reports is the code under test.
package reports

import (
	"errors"
	"os"
	"time"

	"github.com/colinmarc/hdfs/v2"
)

// Publish writes a report under a temporary name first, so that readers never see a part of it.
// Unlike Hadoop's client, colinmarc/hdfs returns errors during a failover, so Publish retries.
func Publish(client *hdfs.Client, path, text string) error {
	return retry(func() error { return publishOnce(client, path, text) }, func(err error) bool {
		return !errors.Is(err, os.ErrPermission)
	})
}

func publishOnce(client *hdfs.Client, path, text string) error {
	draft := path + ".tmp"
	if err := client.RemoveAll(draft); err != nil {
		return err
	}
	file, err := client.Create(draft)
	if err != nil {
		return err
	}
	if _, err := file.Write([]byte(text)); err != nil {
		file.Close()
		return err
	}
	if err := retry(file.Close, hdfs.IsErrReplicating); err != nil {
		return err
	}
	return client.Rename(draft, path)
}

// retry repeats a step for up to a minute while its error is temporary.
func retry(step func() error, isTemporary func(error) bool) error {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if err := step(); err == nil || !isTemporary(err) || time.Now().After(deadline) {
			return err
		}
	}
}
