module example.com/tenure/bench/relay-load

go 1.27
