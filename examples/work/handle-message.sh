#!/bin/sh
# Replace this with the handler of one message, which is on standard input. Send TENURE_TOKEN with every write.
echo "handling a message of $(wc -c) bytes with token $TENURE_TOKEN"
sleep 2
echo "handled the message"
