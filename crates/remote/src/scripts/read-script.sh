IFS= read -r script && eval "$(printf %s "$script" | base64 -d)"
