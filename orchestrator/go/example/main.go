// A program that opens its secret itself: example CLIENT.YAML NAME
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"enfilade"
)

func printVisit(v enfilade.Visit) {
	if v.Result == "ok" {
		v.Detail = "released its share"
	}
	fmt.Printf("stage %s, node %s: %s\n", v.Stage, v.Node, v.Detail)
}

func run(config, name string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	client, err := enfilade.Open(config)
	if err != nil {
		return err
	}
	defer client.Close()
	warn := func(n enfilade.Notice) { fmt.Fprintln(os.Stderr, n.Text) }
	secret, err := client.Unseal(ctx, name, enfilade.OnVisit(printVisit), enfilade.OnNotice(warn))
	if err != nil {
		return err
	}
	defer secret.Close()
	return secret.Use(func(data []byte) error { // use data here
		_, err := fmt.Printf("opened %d bytes, version %d\n", len(data), secret.Version)
		return err
	})
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: example CLIENT.YAML NAME")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		failure := &enfilade.Error{ExitCode: 1}
		if errors.As(err, &failure) && failure.Retry {
			fmt.Fprintln(os.Stderr, "this may be temporary: try again in", failure.RetryAfter)
		}
		os.Exit(failure.ExitCode)
	}
}
