// Command gorm places an order with GORM and enqueues its invoice in the same transaction. The same approach works with Bun, ent, sqlc and
// plain database/sql.
//
// Usage: gorm ORDER_ID, with DATABASE_URL in the environment.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/pgqueue/pgqueue/examples/go/invoice"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type ShopOrder struct {
	ID       int64
	PlacedAt time.Time
}

func (ShopOrder) TableName() string { return "shop_order" }

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: gorm ORDER_ID")
	}
	id, err := strconv.ParseInt(os.Args[1], 10, 64)
	check(err)
	ctx, url := context.Background(), os.Getenv("DATABASE_URL")
	pool, err := pgxpool.New(ctx, url) // for the pgqueue client; GORM opens its own connections
	check(err)
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	check(err)
	db, err := gorm.Open(postgres.Open(url))
	check(err)
	check(db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
		if err := tx.Create(&ShopOrder{ID: id, PlacedAt: time.Now()}).Error; err != nil {
			return err
		}
		receipt, err := invoice.Write.EnqueueTx(ctx, client, pgqueue.SQLTx(tx.Statement.ConnPool), invoice.Args{OrderID: id})
		fmt.Println(receipt.Disposition, receipt.TaskID)
		return err
	}))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
