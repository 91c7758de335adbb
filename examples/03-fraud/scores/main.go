// Command scores simulates the external service of the fraud example. It returns the risk of a
// merchant and can inject failures.
//
//	GET  /score/shop-7            {"score":31}
//	PUT  /fail/shop-7?times=2     fail the next two requests for shop-7; without /shop-7, for any merchant
package main

import (
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"net"
	"net/http"
	"strconv"
	"sync"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:7171", "listen address; port 0 selects a free port")
	flag.Parse()
	l, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("scores are ready at http://%s\n", l.Addr())
	log.Fatal(http.Serve(l, newService()))
}

// service counts the remaining injected failures per merchant. The empty key matches any merchant.
type service struct {
	mu   sync.Mutex
	fail map[string]int
}

func newService() http.Handler {
	s := &service{fail: map[string]int{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /score/{merchant}", s.score)
	mux.HandleFunc("PUT /fail/{merchant}", s.setFail)
	mux.HandleFunc("PUT /fail", s.setFail)
	return mux
}

// score returns the merchant's risk, from 0 to 100. It is derived from the name, so tests can
// recompute it.
func (s *service) score(w http.ResponseWriter, r *http.Request) {
	merchant := r.PathValue("merchant")
	if s.mustFail(merchant) || s.mustFail("") {
		http.Error(w, "simulated failure", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintf(w, `{"score":%d}`, crc32.ChecksumIEEE([]byte(merchant))%101)
}

func (s *service) mustFail(merchant string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fail[merchant] == 0 {
		return false
	}
	s.fail[merchant]--
	return true
}

func (s *service) setFail(w http.ResponseWriter, r *http.Request) {
	times, err := strconv.Atoi(r.FormValue("times"))
	if err != nil || times < 0 {
		http.Error(w, "expected ?times=N", http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail[r.PathValue("merchant")] = times
}
