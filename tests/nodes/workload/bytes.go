package main

import (
	"log"
	"os"
	"strconv"
	"strings"
)

// interfaceBytes is what the pod has received and sent, including the headers of the packets.
func interfaceBytes(struct{}) uint64 {
	table, err := os.ReadFile("/proc/net/dev")
	if err != nil {
		log.Fatal(err)
	}
	_, row, found := strings.Cut(string(table), " eth0:")
	if !found {
		log.Fatal("the pod has no eth0")
	}
	// Each direction has eight columns, and the first is its bytes.
	columns := strings.Fields(row)
	var sum uint64
	for _, column := range []string{columns[0], columns[8]} {
		bytes, err := strconv.ParseUint(column, 10, 64)
		if err != nil {
			log.Fatal(err)
		}
		sum += bytes
	}
	return sum
}
