// The Go worker of the bank test. ../worker-process.ts describes the protocol.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	tenure "example.com/tenure/clients/go"
	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
)

var bank = os.Getenv("BANK")

func reach(point string) (entryID int) {
	fmt.Println(point)
	if _, err := fmt.Scanln(&entryID); err != nil {
		os.Exit(0)
	}
	return entryID
}

func open() (*sql.DB, error) {
	address := "127.0.0.1:" + os.Getenv("DATABASE_PORT")
	if os.Getenv("DATABASE") == "PostgreSQL" {
		return sql.Open("pgx", "postgresql://postgres@"+address+"/postgres?sslmode=disable")
	}
	return sql.Open("mysql", "root@tcp("+address+")/test")
}

func deposit(tx *sql.Tx) error {
	reach("begun")
	var balance int
	if err := tx.QueryRow("SELECT COALESCE(MAX(balance), 0) FROM " + bank).Scan(&balance); err != nil {
		return err
	}
	if _, err := tx.Exec(fmt.Sprintf("INSERT INTO %s VALUES (%d, %d)", bank, reach("read"), balance+1)); err != nil {
		return err
	}
	reach("written")
	return nil
}

// work does not use the hold's context, so that only the fence can stop a former holder.
func work(ctx context.Context, fence *tenure.Fence, db *sql.DB) (err error) {
	hold, err := tenure.Acquire(ctx, "account")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, hold.Release()) }()
	for range 2 {
		reach("locked")
		if err := fence.Transaction(ctx, db, hold, deposit); err != nil {
			return err
		}
		reach("committed")
	}
	return nil
}

func main() {
	idleTimeout, err := time.ParseDuration(os.Getenv("IDLE_SECONDS") + "s")
	if err != nil {
		log.Fatal(err)
	}
	db, err := open()
	if err != nil {
		log.Fatal(err)
	}
	fence := &tenure.Fence{Scope: bank, IdleTimeout: idleTimeout}
	for {
		reach("idle")
		if err := work(context.Background(), fence, db); errors.Is(err, tenure.ErrFence) {
			fmt.Printf("misused %q\n", err)
		} else if err != nil {
			fmt.Printf("failed %q\n", err)
		}
	}
}
