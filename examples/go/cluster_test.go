package reports

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/colinmarc/hdfs/v2"
)

// cluster has the fields of `hdfsd cluster up --json` that these tests need.
type cluster struct {
	Directory string
	Superuser string
	Settings  map[string]string
}

// startCluster starts a cluster that ends with the test, or with this process if that is killed.
func startCluster(t *testing.T) *cluster {
	c := &cluster{Directory: t.TempDir()}
	output := c.run(t, "up", "--json", "--faults", "--temporary", fmt.Sprint("--owner=", os.Getpid()))
	t.Cleanup(func() { c.run(t, "down") })
	must(t, json.Unmarshal([]byte(output), c))
	return c
}

// run returns the output of a subcommand of `hdfsd cluster`.
func (c *cluster) run(t *testing.T, words ...string) string {
	t.Helper()
	command := exec.Command("hdfsd", append([]string{"cluster"}, words...)...)
	command.Args = append(command.Args, "--dir", c.Directory)
	command.Stderr = os.Stderr
	output, err := command.Output()
	must(t, err)
	return strings.TrimSpace(string(output))
}

func (c *cluster) client(t *testing.T) *hdfs.Client {
	options := hdfs.ClientOptionsFromConf(c.Settings)
	options.User = c.Superuser
	client, err := hdfs.NewClient(options)
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
