module example.com/tenure/bench/floor/client

go 1.27
