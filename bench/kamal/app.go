// The application of the benchmark. It starts at once, responds with the file /version, and finishes its requests on SIGTERM.
package main

import (
	"context"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	version, err := os.ReadFile("/version")
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("started %s", version)
	http.HandleFunc("/", func(response http.ResponseWriter, request *http.Request) {
		io.Copy(io.Discard, request.Body)
		response.Write(version)
	})
	terminated, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	server := &http.Server{Addr: ":80"}
	go server.ListenAndServe()
	<-terminated.Done()
	server.Shutdown(context.Background())
}
