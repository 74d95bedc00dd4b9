// Checks with Porcupine that a history of calls to registers is linearizable.
//
// Standard input has one call on each line, as JSON. The program prints each register that is not
// proven linearizable, and exits with 0 only if there is none.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

func main() {
	timeout := flag.Duration("timeout", time.Minute, "the time limit for each register")
	pages := flag.String("pages", ".", "the directory for drawings of illegal histories")
	flag.Parse()
	keys, calls := read(os.Stdin)
	code := 0
	for _, key := range keys {
		steps := operations(calls[key])
		switch result, info := porcupine.CheckOperationsVerbose(model, steps, *timeout); result {
		case porcupine.Ok:
			continue
		case porcupine.Illegal:
			page := filepath.Join(*pages, "history"+strings.ReplaceAll(key, "/", "-")+".html")
			fmt.Printf("%s is not linearizable at %v; see %s\n", key, obstacle(steps, info), page)
			if err := porcupine.VisualizePath(model, info, page); err != nil {
				log.Fatal(err)
			}
		default:
			fmt.Printf("%s is undecided after %v\n", key, *timeout)
		}
		code = 1
	}
	os.Exit(code)
}

func read(source io.Reader) (keys []string, calls map[string][]call) {
	calls = map[string][]call{}
	for decoder := json.NewDecoder(source); decoder.More(); {
		var c call
		if err := decoder.Decode(&c); err != nil {
			log.Fatal(err)
		}
		switch c.Kind + " " + c.Outcome {
		case "read ok", "read unknown", "set ok", "set unknown", "swap ok", "swap refused", "swap unknown":
		default:
			log.Fatalf("invalid call: %v", c)
		}
		if calls[c.Key] == nil {
			keys = append(keys, c.Key)
		}
		calls[c.Key] = append(calls[c.Key], c)
	}
	if keys == nil {
		log.Fatal("the history is empty")
	}
	sort.Strings(keys)
	return keys, calls
}

// obstacle returns the step that ends first among those that the longest legal order lacks.
func obstacle(steps []porcupine.Operation, info porcupine.LinearizationInfo) any {
	var longest []int
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	isPlaced := map[int]bool{}
	for _, index := range longest {
		isPlaced[index] = true
	}
	var first porcupine.Operation
	for index, op := range steps {
		if !isPlaced[index] && (first.Input == nil || op.Return < first.Return) {
			first = op
		}
	}
	return first.Input
}
