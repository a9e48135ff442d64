#!/bin/sh
# Serves a page with TOKEN, in an image of BusyBox.
mkdir -p "/tmp/$TOKEN" && echo "$TOKEN" >"/tmp/$TOKEN/index.html" && exec httpd -f -p "$PORT0" -h "/tmp/$TOKEN"
