package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// productionSettings make a WAL flush take 5 ms longer. Concurrent commits share the delay, as they share a real flush.
var productionSettings = map[string]string{"commit_delay": "5000", "commit_siblings": "0"}

const productionRoundTrip = time.Millisecond

// slowNetwork is a proxy on a Unix socket that adds a fixed time to each round trip. It delays only what the server sends. That takes half
// as many timers as delaying both directions, and gives the same times from one client's request to any client's reply or notification.
type slowNetwork struct {
	url      *url.URL // connects through the proxy
	server   string   // path of the server's socket
	delay    time.Duration
	listener net.Listener
	serving  sync.WaitGroup
}

// newSlowNetwork starts a proxy for the server whose socket the URL names in its parameters host and port.
func newSlowNetwork(server url.URL, delay time.Duration) (*slowNetwork, error) {
	dir, err := os.MkdirTemp("/tmp", "pgqueue-bench") // TMPDIR can be too long for a socket's path
	if err != nil {
		return nil, err
	}
	query := server.Query()
	socket := ".s.PGSQL." + query.Get("port")
	n := &slowNetwork{url: &server, server: filepath.Join(query.Get("host"), socket), delay: delay}
	if n.listener, err = net.Listen("unix", filepath.Join(dir, socket)); err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	query.Set("host", dir)
	n.url.RawQuery = query.Encode()
	n.serving.Go(n.serve)
	return n, nil
}

// close stops accepting connections. The open ones end when either side closes them.
func (n *slowNetwork) close() error {
	err := n.listener.Close()
	n.serving.Wait()
	return errors.Join(err, os.Remove(filepath.Dir(n.listener.Addr().String())))
}

func (n *slowNetwork) serve() {
	for {
		client, err := n.listener.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				fmt.Fprintln(os.Stderr, "bench: proxy:", err)
			}
			return
		}
		go func() {
			if err := n.forward(client); err != nil {
				fmt.Fprintln(os.Stderr, "bench: proxy:", err)
			}
		}()
	}
}

// packet is data from the server, with the time at which the client may have it.
type packet struct {
	data []byte
	due  time.Time
}

// forward relays one connection until either side closes it. A failed read or write means just that, and the other side learns of it when
// its own connection is closed.
func (n *slowNetwork) forward(client net.Conn) error {
	defer func() { _ = client.Close() }()
	server, err := net.Dial("unix", n.server)
	if err != nil {
		return err
	}
	defer func() { _ = server.Close() }()
	timer, err := newFineTimer()
	if err != nil {
		return err
	}
	defer timer.close()

	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	// The server is read ahead of the delay, so that a long reply is delayed once and not once per packet.
	packets := make(chan packet, 256)
	go func() {
		defer close(packets)
		for buffer := make([]byte, 64<<10); ; {
			size, err := server.Read(buffer)
			if err != nil {
				return
			}
			packets <- packet{append([]byte(nil), buffer[:size]...), time.Now().Add(n.delay)}
		}
	}()
	for p := range packets {
		if err = errors.Join(err, timer.sleep(time.Until(p.due))); err != nil {
			_ = server.Close()
			continue
		}
		_, _ = client.Write(p.data)
	}
	return err
}
