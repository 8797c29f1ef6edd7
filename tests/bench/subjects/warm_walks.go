// warm_walks CLIENT.YAML NAME: does with the Go package what tests/lib/programs/warm_walks.c does with the C library.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"enfilade"
)

func main() {
	client, err := enfilade.Open(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	for {
		var count int
		if _, err := fmt.Scanln(&count); err != nil {
			return
		}

		for ; count > 0; count-- {
			secret, err := client.Unseal(context.Background(), os.Args[2])
			if err != nil {
				log.Fatal(err)
			}
			secret.Close()
		}
		fmt.Println("done")
	}
}
