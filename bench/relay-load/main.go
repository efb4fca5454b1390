// Command load is the server and the client of the relay benchmark.
//
//	load serve PORT                 echoes on TENURE_POD_IP
//	load WORKLOAD ADDRESS DURATION  prints the result as JSON
package main

import (
	"encoding/json"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// workload sends messages of one size on several connections, each of which waits for the echo.
type workload struct {
	clients, size int
	reconnects    bool
}

var workloads = map[string]workload{
	"latency":     {clients: 1, size: 64},
	"requests":    {clients: 32, size: 1 << 10},
	"connections": {clients: 16, size: 64, reconnects: true},
	"bulk":        {clients: 4, size: 1 << 20},
}

const bufferSize = 64 << 10

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

func main() {
	if len(os.Args) == 3 && os.Args[1] == "serve" {
		serve(net.JoinHostPort(os.Getenv("TENURE_POD_IP"), os.Args[2]))
	}
	if len(os.Args) != 4 || workloads[os.Args[1]].clients == 0 {
		log.Fatal("expected: serve PORT, or WORKLOAD ADDRESS DURATION")
	}
	duration, err := time.ParseDuration(os.Args[3])
	check(err)
	workloads[os.Args[1]].measure(os.Args[2], duration)
}

func serve(address string) {
	listener, err := net.Listen("tcp", address)
	check(err)
	for {
		conn, err := listener.Accept()
		check(err)
		go func() {
			defer conn.Close()
			buffer := buffers.Get().(*[bufferSize]byte)
			defer buffers.Put(buffer)
			// The wrappers hide the methods through which the copy would use splice, unlike an ordinary server.
			_, _ = io.CopyBuffer(struct{ io.Writer }{conn}, struct{ io.Reader }{conn}, buffer[:])
		}()
	}
}

func (w workload) measure(address string, duration time.Duration) {
	start := time.Now()
	results := make(chan []time.Duration)
	for range w.clients {
		go func() { results <- w.runClient(address, start.Add(duration)) }()
	}
	var times []time.Duration
	for range w.clients {
		times = append(times, <-results...)
	}
	seconds := time.Since(start).Seconds()
	slices.Sort(times)
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"count":     float64(len(times)),
		"perSecond": float64(len(times)) / seconds,
		"p50Us":     times[len(times)/2].Seconds() * 1e6,
		"p99Us":     times[len(times)*99/100].Seconds() * 1e6,
	}))
}

func (w workload) runClient(address string, end time.Time) (times []time.Duration) {
	request, response := make([]byte, w.size), make([]byte, w.size)
	var conn net.Conn
	for len(times) == 0 || time.Now().Before(end) {
		start := time.Now()
		var err error
		if conn == nil {
			conn, err = net.Dial("tcp", address)
			check(err)
		}
		if w.size > bufferSize {
			go write(conn, request) // The echo begins before the request has been sent.
		} else {
			write(conn, request)
		}
		_, err = io.ReadFull(conn, response)
		check(err)
		if w.reconnects {
			conn.Close()
			conn = nil
		}
		times = append(times, time.Since(start))
	}
	return times
}

func write(conn net.Conn, data []byte) {
	_, err := conn.Write(data)
	check(err)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
