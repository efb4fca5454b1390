module poll

go 1.21
