package brigade

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// A socket that this program cannot make says nothing about a node, and must admit no call that waits.

const sparing = 5 * time.Second // after a shortage, requests make do with the connections that are open

func isShortage(err error) bool {
	if _, isLookup := errors.AsType[*net.DNSError](err); isLookup { // a resolver hides why it failed
		var file *os.File
		if file, err = os.Open(os.DevNull); err == nil {
			file.Close()
		}
	}
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOBUFS) ||
		errors.Is(err, syscall.ENOMEM)
}

func (n *node) isShort() bool {
	return time.Now().UnixNano() < n.shortUntil.Load()
}

// endShort ends a connection that got no socket.
func (c *connection) endShort(n *node) {
	n.shortUntil.Store(time.Now().Add(sparing).UnixNano())
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.refused = silence{isShort: true}
	for _, r := range c.pending {
		r.end(c.refused)
	}
	c.closeLocked(nil)
}
