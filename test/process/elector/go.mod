module poll

go 1.27
