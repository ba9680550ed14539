package brigade

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// The Redis protocol (RESP2), as far as Brigade's answers need it.

// failure is an answer that begins with `-`: UNAVAILABLE, ERR and others.
type failure string

const full = "ERR max number of clients reached" // Redis's words for it

// moves: its node is drained, cut off or full, and another connection to the same address may lead to one that is not.
func (f failure) moves() bool {
	return f == full || strings.Contains(string(f), "is drained") || f.lacksRights()
}

func (f failure) lacksRights() bool {
	return strings.HasPrefix(string(f), "UNAVAILABLE no rights")
}

var byUsersOrLimits = regexp.MustCompile("^(WRONGPASS|NOAUTH|NOPERM|ERR (no such limit|expected KEY|expected no |the PRIORITY))")

// mayBeOutdated: it depends on its node's copy of the users or the limits.
func (f failure) mayBeOutdated() bool {
	return f != "" && byUsersOrLimits.MatchString(string(f))
}

// findsNothing: it answers a settlement whose reservation has ended, or is unknown.
func (f failure) findsNothing() bool {
	return f.code() == "CONFLICT" || strings.Contains(string(f), "no such reservation")
}

func (f failure) code() string {
	if f == full { // another node may have room
		return "UNAVAILABLE"
	}
	code, _, _ := strings.Cut(string(f), " ")
	return code
}

func encode(words []string) []byte {
	text := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		text = fmt.Appendf(text, "$%d\r\n%s\r\n", len(word), word)
	}
	return text
}

// decode reads one answer: an int, a string, nil, a failure, or a slice of these.
func decode(in *bufio.Reader) (any, error) {
	line, err := in.ReadString('\n')
	if err != nil && line == "" {
		return nil, err
	}
	text := strings.TrimRight(line[1:], "\r\n")
	switch line[0] {
	case '*':
		count, err := strconv.Atoi(text)
		if err != nil {
			return nil, err
		}
		items := make([]any, 0, 5)
		for ; count > 0; count-- {
			item, err := decode(in)
			if err != nil {
				return nil, err
			}
			items = append(items, item)
		}
		return items, nil
	case '$':
		length, err := strconv.Atoi(text)
		if err != nil || length < 0 {
			return nil, err
		}
		bytes := make([]byte, length+2)
		_, err = io.ReadFull(in, bytes)
		return string(bytes[:length]), err
	case ':':
		return strconv.Atoi(text)
	case '+':
		return text, err
	case '-':
		return failure(text), err
	}
	return failure("ERR this is not the Redis protocol: expected the address that the node has for --redis"), nil
}
