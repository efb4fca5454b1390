// A worker that deposits through pgx's own API. ../../worker-process.ts describes the protocol.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	tenure "example.com/tenure/clients/go"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func reach(point string) (entryID int) {
	fmt.Println(point)
	if _, err := fmt.Scanln(&entryID); err != nil {
		os.Exit(0)
	}
	return entryID
}

func deposit(ctx context.Context, tx pgx.Tx) error {
	reach("begun")
	var balance int
	if err := tx.QueryRow(ctx, "SELECT COALESCE(MAX(balance), 0) FROM billing").Scan(&balance); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, "INSERT INTO billing VALUES ($1, $2)", reach("read"), balance+1); err != nil {
		return err
	}
	reach("written")
	return nil
}

func depositUnder(ctx context.Context, pool *pgxpool.Pool, hold *tenure.Hold) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SELECT tenure_fence('billing', $1, $2)", hold.Name(), hold.Token()); err != nil {
			return err
		}
		return deposit(ctx, tx)
	})
}

// work does not use the hold's context, so that only the fence can stop a former holder.
func work(ctx context.Context, pool *pgxpool.Pool) (err error) {
	hold, err := tenure.Acquire(ctx, "account")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, hold.Release()) }()
	for range 2 {
		reach("locked")
		if err := depositUnder(ctx, pool, hold); err != nil {
			return err
		}
		reach("committed")
	}
	return nil
}

func main() {
	ctx := context.Background()
	address := "127.0.0.1:" + os.Getenv("DATABASE_PORT")
	// pgx reads the isolation level from PGOPTIONS.
	pool, err := pgxpool.New(ctx, "postgresql://postgres@"+address+"/postgres?sslmode=disable")
	if err != nil {
		log.Fatal(err)
	}
	for {
		reach("idle")
		if err := work(ctx, pool); err != nil {
			fmt.Printf("failed %q\n", err)
		}
	}
}
