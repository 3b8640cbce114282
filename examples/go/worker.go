// A Redis lock using redigo. Build: go mod init worker && go mod tidy && go build worker.go
package main

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"
)

const release = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`

func main() {
	conn, err := redis.DialURL(os.Getenv("REDIS_URL"), redis.DialReadTimeout(5*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	random := make([]byte, 16)
	if _, err := rand.Read(random); err != nil {
		log.Fatal(err)
	}
	token := hex.EncodeToString(random)
	_, err = redis.String(conn.Do("SET", "invoices", token, "NX", "PX", 30000))
	if err == redis.ErrNil {
		return // another worker holds the lock
	}
	if err != nil {
		log.Fatal(err) // the SET may or may not have been executed
	}
	fmt.Println("labkit: enter")
	if err := withdraw(conn, 30); err != nil {
		log.Fatal(err)
	}
	fmt.Println("labkit: leave")
	if _, err := redis.NewScript(1, release).Do(conn, "invoices", token); err != nil {
		log.Fatal(err)
	}
}

func withdraw(conn redis.Conn, amount int) error {
	balance, err := redis.Int(conn.Do("GET", "balance"))
	if err != nil {
		return err
	}
	_, err = conn.Do("SET", "balance", balance-amount)
	return err
}
