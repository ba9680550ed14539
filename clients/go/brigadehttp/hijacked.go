package brigadehttp

import (
	"crypto/tls"
	"net"
	"syscall"
	"time"

	"brigade"
)

// A handler may take its connection, as for a WebSocket, and return. The connection is polled, because a wrapper would hide its type.
const polling = 500 * time.Millisecond

// isOpen is false if that cannot be told.
func isOpen(connection net.Conn) bool {
	if secure, is := connection.(*tls.Conn); is {
		connection = secure.NetConn()
	}
	socket, is := connection.(syscall.Conn)
	if !is {
		return false
	}
	raw, err := socket.SyscallConn()
	return err == nil && raw.Control(func(uintptr) {}) == nil
}

func endWhenClosed(connection net.Conn, running *brigade.Running) {
	for isOpen(connection) {
		time.Sleep(polling)
	}
	running.End(brigade.Ignore)
}
