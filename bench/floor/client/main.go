// Command client is the application of the floor in bench/idle.ts. It only repeats a long poll of /leader.
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
)

func poll(url string) error {
	response, err := http.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(new(struct{ RemainingMs int64 }))
}

func main() {
	url := os.Getenv("TENURE_URL") + "/leader?wait=10s"
	for {
		if err := poll(url); err != nil {
			log.Fatal(err)
		}
	}
}
