# Removes the copy that an interrupted restore has left.
rm -rf -- "$new"
