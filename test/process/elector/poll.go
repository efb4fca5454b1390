// Poll prints the response for each URL on standard input.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
)

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		response, err := http.Get(input.Text())
		if err != nil {
			log.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(string(body))
	}
}
