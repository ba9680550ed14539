// The Go site of test_pools.py: site PORT. start_go.py adds PostgreSQL's driver.
package main

import (
	"context"
	"crypto/sha1"
	"database/sql"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

const parallel = 8

var (
	db          *sql.DB
	gate, bare  *brigade.Gate // the pool has none if GATE is 0
	poolTimeout time.Duration
	shared      sync.Map // of *sharedQuery, by tag
)

type sharedQuery struct {
	sync.Once
	err error
}

func header(name string) func(*http.Request) string {
	return func(r *http.Request) string { return r.Header.Get(name) }
}

func exists(tag string) bool {
	_, err := os.Stat(tag)
	return err == nil
}

func awaitFile(tag string) error {
	for !exists(tag) {
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func within(ctx context.Context, gate *brigade.Gate, work func() error) error {
	if gate != nil {
		leave, err := gate.Enter(ctx)
		if err != nil {
			return err
		}
		defer leave()
	}
	return work()
}

func query(ctx context.Context, statement string) error {
	return within(ctx, gate, func() error {
		_, err := db.ExecContext(ctx, statement)
		return err
	})
}

func checkOut(ctx context.Context, tag string, meanwhile func(tag string) error) error {
	fmt.Println("asks", tag)
	return within(ctx, gate, func() error {
		connection, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer connection.Close()
		fmt.Println("got", tag)
		if _, err := connection.ExecContext(ctx, "SELECT 1"); err != nil {
			return err
		}
		return meanwhile(tag)
	})
}

func expectRows(ctx context.Context, tx *sql.Tx, tag string, expected int) error {
	rows, err := tx.QueryContext(ctx, "SELECT tag FROM notes WHERE tag = $1", tag)
	if err != nil {
		return err
	}
	defer rows.Close()
	count := 0
	for rows.Next() {
		count++
	}
	if rows.Err() == nil && count != expected {
		return fmt.Errorf("expected %d rows, got %d", expected, count)
	}
	return rows.Err()
}

func transact(ctx context.Context, tag string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for count := 1; count <= 2; count++ {
		if _, err := tx.ExecContext(ctx, "INSERT INTO notes VALUES ($1)", tag); err != nil {
			return err
		}
		if err := expectRows(ctx, tx, tag, count); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func loop(ctx context.Context, tag string) (err error) {
	fmt.Println("loops", tag)
	for err == nil && !exists(tag) {
		err = run(ctx, "s", tag)
	}
	return err
}

func loopInParallel(ctx context.Context, tag string) (err error) {
	ended := make(chan error)
	for range parallel {
		go func() { ended <- loop(ctx, tag) }()
	}
	for range parallel {
		if one := <-ended; one != nil {
			err = one
		}
	}
	return err
}

func run(ctx context.Context, step, tag string) error {
	switch step {
	case "q":
		return checkOut(ctx, tag, func(string) error { return nil })
	case "h":
		return checkOut(ctx, tag, awaitFile)
	case "n":
		return checkOut(ctx, tag, func(string) error {
			brief, cancel := context.WithTimeout(ctx, poolTimeout)
			defer cancel()
			return run(brief, "q", tag)
		})
	case "w":
		return awaitFile(tag)
	case "j":
		go runAll(context.WithoutCancel(ctx), "w,q", tag)
	case "b":
		fmt.Println("asks", tag)
		return within(ctx, bare, func() error {
			fmt.Println("got", tag)
			return awaitFile(tag)
		})
	case "s":
		return query(ctx, "SELECT pg_sleep(0.05)")
	case "l":
		return loop(ctx, tag)
	case "p":
		return loopInParallel(ctx, tag)
	case "k":
		go runAll(context.Background(), "p", tag)
	case "t":
		return within(ctx, gate, func() error { return transact(ctx, tag) })
	case "u":
		fmt.Println("shares", tag)
		found, _ := shared.LoadOrStore(tag, &sharedQuery{})
		one := found.(*sharedQuery)
		one.Do(func() { one.err = run(ctx, "q", tag) })
		return one.err
	}
	return nil
}

func runAll(ctx context.Context, steps, tag string) error {
	for step := range strings.SplitSeq(steps, ",") {
		if err := run(ctx, step, tag); err != nil {
			fmt.Println("failed", tag, err)
			return err
		}
	}
	return nil
}

func work(r *http.Request) error {
	return runAll(r.Context(), r.FormValue("do"), r.FormValue("tag"))
}

func login(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Login") != "" && query(r.Context(), "SELECT 1") != nil {
			http.Error(w, "internal server error", http.StatusInternalServerError)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func socket(w http.ResponseWriter, r *http.Request) {
	connection, _, err := w.(http.Hijacker).Hijack()
	if err != nil {
		panic(err)
	}
	defer connection.Close()
	accept := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	fmt.Fprintf(connection, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
		base64.StdEncoding.EncodeToString(accept[:]))
	if work(r) == nil {
		fmt.Fprint(connection, "\x81\x04done") // one frame of text
	}
}

func addRoutes() {
	http.HandleFunc("/work", func(_ http.ResponseWriter, r *http.Request) {
		if err := work(r); err != nil {
			panic(err)
		}
	})
	http.HandleFunc("/catch", func(w http.ResponseWriter, r *http.Request) {
		if err := work(r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	http.HandleFunc("/cope", func(_ http.ResponseWriter, r *http.Request) { _ = work(r) })
	http.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		if w.(http.Flusher).Flush(); work(r) == nil {
			fmt.Fprint(w, "done")
		}
	})
	http.HandleFunc("/socket", socket)
}

func main() {
	client, err := brigade.NewClient(os.Getenv("NODES"), brigade.Options{TimeoutMs: 60_000})
	if err != nil {
		panic(err)
	}
	if db, err = sql.Open("postgres", "host=127.0.0.1 user=shop dbname=postgres sslmode=disable port="+os.Getenv("DATABASE")); err != nil {
		panic(err)
	}
	limit, user := os.Getenv("LIMIT"), header("X-User")
	size, _ := strconv.Atoi(os.Getenv("POOL_SIZE"))
	poolTimeout, _ = time.ParseDuration(os.Getenv("POOL_TIMEOUT_MS") + "ms")
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	if _, err := db.Exec("CREATE TABLE IF NOT EXISTS notes (tag text)"); err != nil {
		panic(err)
	}
	if bare = client.Gate(limit, 1); os.Getenv("GATE") != "0" {
		gate = client.NamedGate(limit, size, "pool")
	}
	addRoutes()
	// The server's limit stands before the login, as the README says for one that reads the database.
	shedding := brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: limit, Priority: header("X-Class")}}})
	limited := brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{
		{Name: "quota", Key: user}, {Name: "bill", Key: user}, {Name: "pace", Key: user}}})
	panic(http.ListenAndServe("127.0.0.1:"+os.Args[1], shedding(brigadehttp.Customer(user)(login(limited(http.DefaultServeMux))))))
}
