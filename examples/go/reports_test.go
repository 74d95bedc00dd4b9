package reports

import "testing"

func TestReportsSurviveAFailover(t *testing.T) {
	cluster := startCluster(t)
	client := cluster.client(t)
	must(t, Publish(client, "/before", "before"))
	old := cluster.run(t, "wait")
	cluster.run(t, "kill", old)
	must(t, Publish(client, "/after", "after"))

	if cluster.run(t, "wait") == old {
		t.Errorf("%s is still active", old)
	}
	for _, name := range []string{"before", "after"} {
		text, err := client.ReadFile("/" + name)
		must(t, err)
		if string(text) != name {
			t.Errorf("/%s contains %q", name, text)
		}
	}
}
