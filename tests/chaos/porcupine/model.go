package main

import (
	"fmt"
	"math"
	"sort"
	"strings"

	"github.com/anishathalye/porcupine"
)

// Every register begins with this value. No other value is written by two calls.
const initial = "initial"

// A call is one line of a history.
type call struct {
	Client, Key  string
	Kind         string // "read", "set" (idempotent), or "swap" (at most once, if the value is Old)
	Old, Value   string
	Outcome      string // "ok", "refused" (only a swap), or "unknown"
	Began, Ended int64
}

func (c call) String() string {
	return fmt.Sprintf("%.3f..%.3f %s %s %s: %s", float64(c.Began)/1e9, float64(c.Ended)/1e9,
		c.Client, c.Kind, strings.TrimSpace(c.Old+" "+c.Value), c.Outcome)
}

// A step is a moment at which a call takes effect. Retries may execute a set any number of times
// before it returns, so a set has two steps: its first and its last execution. If they are
// adjacent, that is the same as a single execution.
type step struct {
	call
	isLast bool
}

type register struct {
	value string
	// The values of the sets that are between their two steps, sorted and separated by spaces.
	repeatable string
}

func (r register) mayRepeat(value string) bool {
	return value != "" && strings.Contains(" "+r.repeatable+" ", " "+value+" ")
}

func (r register) apply(s step) (bool, register) {
	switch s.Kind {
	case "read":
		return s.Value == r.value || r.mayRepeat(s.Value), register{s.Value, r.repeatable}
	case "swap":
		if r.value != s.Old {
			return s.Outcome != "ok", r
		}
		return s.Outcome != "refused", register{s.Value, r.repeatable}
	}
	values := strings.Fields(strings.Replace(" "+r.repeatable+" ", " "+s.Value+" ", " ", 1))
	if !s.isLast {
		values = append(values, s.Value)
		sort.Strings(values)
	}
	return s.isLast == r.mayRepeat(s.Value), register{s.Value, strings.Join(values, " ")}
}

var model = porcupine.Model{
	Init: func() any { return register{value: initial} },
	Step: func(state, input, _ any) (bool, any) { return state.(register).apply(input.(step)) },

	DescribeOperation: func(input, _ any) string { return input.(step).String() },
}

// operations turns the calls of one register into steps. A register has sets or swaps, never both.
func operations(calls []call) (steps []porcupine.Operation) {
	wasRead, clients := map[string]bool{}, map[string]int{}
	for _, c := range calls {
		if c.Kind == "read" && c.Outcome == "ok" {
			wasRead[c.Value] = true
		}
		if _, isKnown := clients[c.Client]; !isKnown {
			clients[c.Client] = len(clients)
		}
	}
	for _, c := range calls {
		op := porcupine.Operation{ClientId: clients[c.Client], Call: c.Began, Return: c.Ended}
		if c.Outcome == "unknown" {
			// These calls explain no other call's result, and would only enlarge the search.
			if c.Kind == "read" || c.Kind == "set" && !wasRead[c.Value] {
				continue
			}
			// The call may take effect at any later time. After all others, that means never.
			op.Return = math.MaxInt64
		}
		op.Input = step{c, false}
		steps = append(steps, op)
		if c.Kind == "set" {
			op.Input = step{c, true}
			steps = append(steps, op)
		}
	}
	return steps
}
