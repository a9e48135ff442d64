#!/bin/sh
# Writes TOKEN to the volume and ends. The next task finds it there.
if [ -e data/token ]; then
    echo "$(cat data/token) is kept"
    exec sleep infinity
fi
echo "$TOKEN" >data/token
