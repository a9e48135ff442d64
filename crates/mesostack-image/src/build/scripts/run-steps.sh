# shellcheck shell=bash
# Runs the recipe's steps in their order, and powers the machine off if all succeed.
for step in "$BUILD_DIRECTORY"/steps/*.sh; do
    bash --noprofile --norc "$step" || { echo "mesostack: $step failed"; exit 1; }
done
systemctl poweroff
