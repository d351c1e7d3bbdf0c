// Runs the example for Go of docs/developing/frameworks.md. clients/test_retries.py describes the dialogue.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
)

var input = bufio.NewScanner(os.Stdin)

func ask(prompt string) string {
	fmt.Println(prompt)
	if !input.Scan() {
		os.Exit(1)
	}
	return input.Text()
}

func work(tx *sql.Tx) error {
	for statement := ask("begun"); statement != ""; statement = ask("executed") {
		if _, err := tx.Exec(statement); err != nil {
			return err
		}
	}
	return nil
}

func main() {
	db, err := openDatabase()
	for err == nil {
		if err = retryingTransaction(context.Background(), db, work); err == nil {
			fmt.Println("committed")
		}
	}
	log.Fatal(err)
}
