// Package timing has the intervals that a test cannot wait for. A client reads them when it is made.
package timing

import "time"

var (
	// Renewal is the longest time between two renewals of a reservation.
	Renewal = 30 * time.Second
	// Held is how long the report of an undecided call waits for its end. A node takes reports for ten minutes.
	Held = 9 * time.Minute
)
